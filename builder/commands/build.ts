// `plumpos build`: builds the ISO and the network boot files from the kernels, the packages and PlumpOS's own files.
import path from 'node:path';
import { pasteable } from '#runtime/common/cli/called.ts';
import { EXIT, messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { knownError } from '#runtime/common/base/known-error.ts';
import { defineVerb, type Io } from '#runtime/common/cli/verb.ts';
import { askPassphrase } from '../host/ask-passphrase.ts';
import { checkOutputDirectory } from '../host/own-output.ts';
import { OUTPUTS } from '../plan/arch.ts';
import { BUILD_OPTIONS } from '../plan/build-options.ts';
import { type BuildPlan, makeBuildPlan, planSummary } from '../plan/build-plan.ts';
import { supplicantConfig } from '../plan/wifi-network.ts';
import { buildSummary } from '../progress/build-summary.ts';
import { buildList } from '../steps/build-list.ts';
import { i586BuildList } from '../steps/i586/build-list.ts';
import { runBuild } from '../steps/run-build.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** The alias `install` is the command's traditional name. */
export const buildVerb = defineVerb({
  name: 'build',
  aliases: ['install'],
  group: 'On the workstation',
  summary: 'build the ISO and the network boot files',
  examples: [
    'plumpos build',
    'plumpos build --kernel ./mykernel',
    'plumpos build --wifi HomeNet',
    'plumpos build --arch i586',
    'plumpos build --dry-run',
  ],
  options: BUILD_OPTIONS,
  async run({ values, io }) {
    try {
      const plan = makeBuildPlan(values, root, io.cwd);
      checkOutputDirectory(plan.out, values.sources, values.arch);
      if (values['dry-run']) printPlan(plan, io);
      else await build(plan, io);
      return EXIT.done;
    } catch (thrown) {
      const error = knownError(thrown);
      const code = io.signal.aborted ? 'PLUMP_STOPPED' : error instanceof PlumpError ? error.code : undefined;
      if (values.json) io.out(`${JSON.stringify({ event: 'result', ok: false, code, error: messageOf(error) })}\n`);
      throw error;
    }
  },
});

function printPlan(plan: BuildPlan, io: Io): void {
  for (const text of plan.addons.warnings) io.err(`warning: ${text}`);
  io.out(`${JSON.stringify(planSummary(plan), null, plan.options.json ? 0 : 2)}\n`);
}

async function build(plan: BuildPlan, io: Io): Promise<void> {
  const wifiConfig = await askForWifi(plan.options.wifi, io);
  const { arch } = plan.options;
  const logFile = path.join(plan.out, OUTPUTS[arch].log);
  const startMs = performance.now();
  const context = await runBuild(
    { plan, stepsOf: arch === 'i586' ? i586BuildList : buildList, wifiConfig, logFile },
    io,
  );
  const summary = await buildSummary(context, (performance.now() - startMs) / 1000);
  io.out(
    plan.options.json
      ? `${JSON.stringify({ event: 'result', ok: true, ...summary.data })}\n`
      : pasteable(summary.text, io.env),
  );
}

async function askForWifi(ssid: string | undefined, io: Io): Promise<string | undefined> {
  if (ssid === undefined) return undefined;
  const passphrase = await askPassphrase(
    `passphrase of the Wi-Fi network ${ssid} (only Enter for an open network):`,
    io,
  );
  if (passphrase === '') io.err('the passphrase is empty, so the nodes look for an open network');
  return supplicantConfig(ssid, passphrase);
}
