// Implements `build --sources`: downloads the source package of every Debian package in the image.
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Manifest, ManifestPackage } from '#runtime/common/model/manifest.ts';
import type { AptSource } from '../../formats/apt-sources.ts';
import { AptRoot } from '../../host/apt/apt-root.ts';
import { pinnedSources } from '../../host/apt/retired-suites.ts';
import { debianSources, type SourceOptions, sourcesWithBackports } from '../../host/apt/debian-sources.ts';
import { SOURCE_LIST } from '../../host/own-output.ts';
import { OUTPUTS } from '../../plan/arch.ts';
import { wantedSources } from '../../plan/wanted-sources.ts';
import type { StepReport } from '../../progress/build-progress.ts';
import { shownPath } from '../../render/shown-path.ts';
import { type BuildContext, made, stepName } from '../build-context.ts';
import { fetchSource } from './fetch-source.ts';
import { NEWER_CRIU_SUITE, newerCriuSources } from '../programs/newer-criu.ts';

/** Marks the entries of sources/list that could not be downloaded. */
const MISSING = 'MISSING';

/** A source package that the archive lacks causes a warning, not an error. */
export async function collectSources(context: BuildContext, report: StepReport): Promise<string | undefined> {
  const { plan, cache, cacheFolder, signal } = context;
  const text = await readFile(path.join(made(context, 'media'), OUTPUTS[plan.options.arch].manifest), 'utf8');
  const { packages, headCriu, headPackages = [] } = JSON.parse(text) as Manifest;
  const { mirror, keyring, 'no-cache': fresh } = plan.options;
  const notice = (line: string) => report.notice(line);
  const open = async (sources: readonly AptSource[], binaries: readonly ManifestPackage[]) => ({
    apt: await AptRoot.open({ cache: cacheFolder, sources, kind: 'deb-src', signal, notice, fresh }),
    sources: wantedSources(binaries),
  });
  const archives = [];
  const ofHeadCriu = headCriu?.packages.map((pkg) => ({ ...pkg, suite: headCriu.suite })) ?? [];
  const all = [...packages, ...headPackages, ...ofHeadCriu];
  for (const [suite, binaries] of Map.groupBy(all, (pkg) => pkg.suite ?? plan.suite))
    archives.push(await open(pinnedSources(sourcesOfSuite({ suite, mirror, keyring })), binaries));
  const wanted = archives.flatMap(({ apt, sources }) => sources.map((source) => ({ apt, source })));
  // An archive may get a missing package back, so the step runs again whenever the lists are refreshed.
  const inputs = {
    wanted: wanted.map(({ source }) => JSON.stringify(source)),
    archives: await Promise.all(archives.map(async ({ apt }) => `${await apt.stamp} ${await apt.fetchedAtMs}`)),
  };
  const result = await cache.result(stepName(context, 'sources'), inputs, async (folder) => {
    const lines: string[] = [];
    for (const [i, { apt, source }] of wanted.entries()) {
      notice(`${i + 1} of ${wanted.length}: ${source.name} ${source.version}`);
      const failure = await fetchSource(apt, source, path.join(cacheFolder, 'sources'), folder);
      const snapshot = `https://snapshot.debian.org/package/${source.name}/${source.version}/`;
      const end = failure === undefined ? '' : `  ${MISSING} (${failure}); it may be in ${snapshot}`;
      lines.push(`${source.name} ${source.version}  (${source.of.join(', ')})${end}`);
      signal.throwIfAborted();
    }
    await writeFile(path.join(folder, SOURCE_LIST), `${lines.join('\n')}\n`);
  });
  context.sources = result.folder;
  const lines = (await readFile(path.join(result.folder, SOURCE_LIST), 'utf8')).split('\n');
  const names = lines.filter((line) => line.includes(MISSING)).map((line) => line.split(' ')[0]);
  const list = shownPath(path.join(plan.out, OUTPUTS[plan.options.arch].sources, SOURCE_LIST), plan.cwd);
  if (names.length > 0)
    report.warn(
      `the archive lacks ${names.length} of ${wanted.length} source packages (${names.join(', ')}): ` +
        `${list} (in a release: in sources.tar) has the reasons and other places to look`,
    );
  return result.why;
}

function sourcesOfSuite(options: SourceOptions): readonly AptSource[] {
  if (options.suite === NEWER_CRIU_SUITE) return newerCriuSources(options);
  const suite = options.suite.replace(/-backports$/, '');
  return suite === options.suite ? debianSources(options) : sourcesWithBackports({ ...options, suite });
}
