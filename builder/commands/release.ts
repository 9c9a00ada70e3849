// `plumpos release`: writes the files with which others start a cluster without a build.
import { statSync } from 'node:fs';
import path from 'node:path';
import { EXIT } from '#runtime/common/base/errors.ts';
import { parseOptions } from '#runtime/common/cli/options.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { BUILD_OPTIONS, type BuildOptions } from '../plan/build-options.ts';
import { type BuildPlan, makeBasePlan } from '../plan/build-plan.ts';
import { shownPath } from '../render/shown-path.ts';
import { buildList } from '../steps/build-list.ts';
import { runBuild } from '../steps/run-build.ts';
import { checkReleaseDirectory, RELEASE_FILES, writeRelease } from '../steps/write-release.ts';

const root = path.resolve(import.meta.dirname, '../..');
const { suite, mirror, keyring } = BUILD_OPTIONS;

export const releaseVerb = defineVerb({
  name: 'release',
  group: 'On the workstation',
  summary: 'write the files with which others start a cluster without a build',
  details: `\
A release has the ISO, the head's package and tarball, the network boot files, the sources and their checksums. It
contains no secret: it has the stock kernel, and neither your key nor your add-ons, overlay or options of build.`,
  examples: ['plumpos release'],
  options: {
    out: { type: 'string', value: 'DIR', default: 'release', help: 'output directory', noEnvironment: true },
    suite,
    mirror,
    keyring,
    json: BUILD_OPTIONS.json,
  },
  async run({ values, io }) {
    const plan = releasePlan(values, io.cwd);
    checkReleaseDirectory(plan.out);
    await runBuild(
      {
        plan,
        stepsOf: (context) => buildList(context, { title: 'Writing the release', run: () => writeRelease(context) }),
      },
      io,
    );
    const files = RELEASE_FILES.map((name) => path.join(plan.out, name));
    const line = (file: string) =>
      `${shownPath(file, io.cwd).padEnd(32)} ${(statSync(file).size / 1e6).toFixed(1).padStart(6)} MB\n`;
    io.out(values.json ? `${JSON.stringify({ event: 'result', ok: true, files })}\n` : files.map(line).join(''));
    return EXIT.done;
  },
});

function releasePlan(
  given: Pick<BuildOptions, 'out' | 'suite' | 'mirror' | 'keyring' | 'json'>,
  cwd: string,
): BuildPlan {
  const defaults = parseOptions(BUILD_OPTIONS, [], { env: {}, config: {} }).values;
  const plan = makeBasePlan({ ...defaults, ...given, 'no-key': true, sources: true }, root, cwd);
  return { ...plan, kernels: [{ form: 'stock', path: '' }] };
}
