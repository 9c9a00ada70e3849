// `plumpos build`: builds the ISO and the network boot files from the kernels, the packages and PlumpOS's own files.
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import path from 'node:path';
import { pasteable } from '#runtime/common/cli/called.ts';
import { EXIT, messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { knownError } from '#runtime/common/base/known-error.ts';
import { defineVerb, type Io } from '#runtime/common/cli/verb.ts';
import { cacheFolder } from '../cache/cache-folder.ts';
import { checkFreeSpace } from '../cache/free-space.ts';
import { StepCache } from '../cache/step-cache.ts';
import { sweepCache } from '../cache/sweep-cache.ts';
import { askPassphrase } from '../host/ask-passphrase.ts';
import { checkOutputDirectory } from '../host/own-output.ts';
import { OUTPUTS } from '../plan/arch.ts';
import { BUILD_OPTIONS } from '../plan/build-options.ts';
import { type BuildPlan, makeBuildPlan, planSummary } from '../plan/build-plan.ts';
import { supplicantConfig } from '../plan/wifi-network.ts';
import { type ProgressStyle, runSteps } from '../progress/build-progress.ts';
import { buildSummary } from '../progress/build-summary.ts';
import type { BuildContext } from '../steps/build-context.ts';
import { buildList } from '../steps/build-list.ts';
import { i586BuildList } from '../steps/i586/build-list.ts';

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
      if (values['dry-run']) io.out(`${JSON.stringify(planSummary(plan), null, values.json ? 0 : 2)}\n`);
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

async function build(plan: BuildPlan, io: Io): Promise<void> {
  const wifiConfig = await askForWifi(plan.options.wifi, io);
  const cacheDir = cacheFolder(io.env);
  await checkFreeSpace(cacheDir, plan.out, plan.options);
  mkdirSync(cacheDir, { recursive: true });
  const work = mkdtempSync(path.join(cacheDir, '.build-'));
  // Remove the work directory even if a second Ctrl-C calls process.exit.
  const clean = () => rmSync(work, { recursive: true, force: true });
  process.on('exit', clean);
  const log = new BuildLog(path.join(work, 'build.log'));
  const cache = new StepCache(cacheDir, { use: !plan.options['no-cache'] });
  const context: BuildContext = { plan, cacheFolder: cacheDir, cache, work, signal: io.signal, wifiConfig };
  const startMs = performance.now();
  try {
    const steps = plan.options.arch === 'i586' ? i586BuildList(context) : buildList(context);
    await runSteps(steps, styleOf(plan, io), io, (line) => log.write(line));
    await copyFile(log.file, path.join(plan.out, OUTPUTS[plan.options.arch].log));
    await sweepCache(cacheDir);
  } catch (error) {
    throw await explainFailure(error, log, cacheDir, io);
  } finally {
    clean();
    process.off('exit', clean);
  }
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

function styleOf(plan: BuildPlan, io: Io): ProgressStyle {
  if (plan.options.json) return 'json';
  // The animated list is drawn on standard output, so it is used only if that is a terminal.
  return io.interactive && io.terminal ? 'moving' : 'plain';
}

/** Appends lines to the build log. Write errors, such as a full disk, are ignored. */
class BuildLog {
  readonly file: string;

  constructor(file: string) {
    this.file = file;
    appendFileSync(file, '');
  }

  write(line: string): void {
    try {
      appendFileSync(this.file, `${line}\n`);
    } catch {
      // The running step will hit the same error and report it.
    }
  }
}

/** Saves the log of a failed build in the cache, and returns the error to show to the user. */
async function explainFailure(error: unknown, log: BuildLog, cacheDir: string, io: Io): Promise<unknown> {
  if (io.signal.aborted) return new PlumpError('PLUMP_STOPPED', 'stopped');
  log.write(error instanceof Error ? (error.stack ?? error.message) : String(error));
  const savedLog = path.join(cacheDir, 'build.log');
  const saved = await copyFile(log.file, savedLog).then(
    () => true,
    () => false,
  );
  if (saved) io.err(`the build log is in ${savedLog}`);
  if (!(error instanceof PlumpError) && /ENOSPC|no space left on device/i.test(messageOf(error)))
    return new PlumpError('PLUMP_DISK', `the disk is full: ${messageOf(error).trim().split('\n').at(-1)}`, {
      cause: error,
      hint: 'free some space, or choose another directory with --out DIR or PLUMPOS_CACHE=DIR',
    });
  return error;
}
