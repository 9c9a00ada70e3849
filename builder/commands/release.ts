// `plumpos release`: writes the files with which others start a cluster without a build.
import { statSync } from 'node:fs';
import path from 'node:path';
import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { parseOptions } from '#runtime/common/cli/options.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { BUILD_OPTIONS, type BuildOptions } from '../plan/build-options.ts';
import { type BuildPlan, makeBasePlan } from '../plan/build-plan.ts';
import { shownPath } from '../render/shown-path.ts';
import { buildList } from '../steps/build-list.ts';
import { runBuild } from '../steps/run-build.ts';
import { checkReleaseDirectory, RELEASE_FILES, writeRelease } from '../steps/write-release.ts';
import type { BuildContext } from '../steps/build-context.ts';

const root = path.resolve(import.meta.dirname, '../..');
const { suite, mirror, keyring } = BUILD_OPTIONS;

export const releaseVerb = defineVerb({
  name: 'release',
  group: 'On the workstation',
  summary: 'write the files with which others start a cluster without a build',
  details: `\
A release has the ISO, the head's package and tarball, the network boot files, the sources and their checksums. It
contains no secret: it has the stock kernel, and neither your key nor your add-ons, overlay or options of build.`,
  examples: ['plumpos release --strict'],
  options: {
    out: { type: 'string', value: 'DIR', default: 'release', help: 'output directory', noEnvironment: true },
    strict: { type: 'flag', help: 'write nothing if a part is missing, such as security updates, firmware or sources' },
    suite,
    mirror,
    keyring,
    json: BUILD_OPTIONS.json,
  },
  async run({ values, io }) {
    const plan = releasePlan(values, io.cwd);
    checkReleaseDirectory(plan.out);
    const write = async (context: BuildContext) => {
      if (values.strict) checkComplete(context.warnings ?? []);
      return await writeRelease(context);
    };
    // A release has none of the user's inputs, so each warning is about something that the archive has not delivered.
    const { warnings: leftOut = [] } = await runBuild(
      {
        plan,
        stepsOf: (context) => buildList(context, { title: 'Writing the release', run: () => write(context) }),
      },
      io,
    );
    const files = RELEASE_FILES.map((name) => path.join(plan.out, name));
    const line = (file: string) =>
      `${shownPath(file, io.cwd).padEnd(32)} ${(statSync(file).size / 1e6).toFixed(1).padStart(6)} MB\n`;
    io.out(
      values.json ? `${JSON.stringify({ event: 'result', ok: true, files, leftOut })}\n` : files.map(line).join(''),
    );
    if (!values.json && leftOut.length > 0) io.err(`this release is incomplete:${listText(leftOut)}`);
    return EXIT.done;
  },
});

function checkComplete(leftOut: readonly string[]): void {
  if (leftOut.length > 0)
    throw new PlumpError('PLUMP_FETCH', `the release would be incomplete:${listText(leftOut)}`, {
      hint: 'try again later or with another mirror; without --strict, it is written as it is',
    });
}

function listText(items: readonly string[]): string {
  return items.map((item) => `\n- ${item}`).join('');
}

function releasePlan(
  given: Pick<BuildOptions, 'out' | 'suite' | 'mirror' | 'keyring' | 'json'>,
  cwd: string,
): BuildPlan {
  const defaults = parseOptions(BUILD_OPTIONS, [], { env: {}, config: {} }).values;
  const plan = makeBasePlan({ ...defaults, ...given, 'no-key': true, sources: true }, root, cwd);
  return { ...plan, kernels: [{ form: 'stock', path: '' }] };
}
