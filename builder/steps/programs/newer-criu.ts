// Fetches and installs the CRIU that members use when their kernel is too new for the CRIU of the image's suite.
import path from 'node:path';
import { messageOf } from '#runtime/common/base/errors.ts';
import { isAtLeast, NEWER_CRIU_DIRECTORY, NEWEST_NEEDED_CRIU } from '#runtime/common/model/criu-versions.ts';
import type { AptSource } from '../../formats/apt-sources.ts';
import type { AptRootOptions } from '../../host/apt/apt-options.ts';
import { isPartUnavailable } from '../../host/apt/busy-server.ts';
import { AptRoot } from '../../host/apt/apt-root.ts';
import { debianSources, type SourceOptions } from '../../host/apt/debian-sources.ts';
import { withCurrentPackages } from '../../host/apt/moving-archive.ts';
import type { RootTree } from '../../plan/root-tree.ts';
import type { StepReport } from '../../progress/build-progress.ts';
import { type BuildContext, made } from '../build-context.ts';
import { type HeadProgram, INSTALL_DIRECTORY, relocated, unpackHeadProgram } from './head-program.ts';
import { upstreamVersion } from './image-criu.ts';

/** Debian 14. The codename keeps its meaning when the suite goes from testing to stable. */
export const NEWER_CRIU_SUITE = 'forky';
/** The first version that PlumpOS has not been tested with. */
const FIRST_UNTESTED = '4.3';

type FetchOptions = Omit<AptRootOptions, 'notice' | 'kind'>;

/** Returns the apt source of that suite. A testing suite has nothing in its update and security archives. */
export function newerCriuSources({ mirror, keyring }: Omit<SourceOptions, 'suite'>): AptSource[] {
  const [archive] = debianSources({ suite: NEWER_CRIU_SUITE, mirror, keyring });
  return archive ? [{ ...archive, suites: [NEWER_CRIU_SUITE] }] : [];
}

/**
 * Returns undefined if the image's own CRIU is new enough. If the suite cannot be reached, it warns and also returns
 * undefined, because only members with a recent kernel need this CRIU.
 */
export async function fetchNewerCriu(
  imageCriu: string,
  options: FetchOptions,
  report: Pick<StepReport, 'notice' | 'warn'>,
): Promise<HeadProgram | undefined> {
  if (isAtLeast(imageCriu, NEWEST_NEEDED_CRIU)) return undefined;
  try {
    const apt = await AptRoot.open({ ...options, notice: (text) => report.notice(text) });
    const criu = await withCurrentPackages(() => unpackHeadProgram(options.cache, apt, 'criu', 'criu'));
    const version = versionOf(criu);
    if (isAtLeast(version, FIRST_UNTESTED))
      report.notice(
        `CRIU ${version} is newer than the tested ${NEWEST_NEEDED_CRIU}; a member tests it before using it`,
      );
    return criu;
  } catch (error) {
    options.signal?.throwIfAborted();
    if (!isPartUnavailable(error)) throw error;
    report.warn(
      `heads get only CRIU ${imageCriu}, so jobs cannot migrate to or from a head with a recent kernel ` +
        `(docs/reference/image.md): fetching CRIU from Debian ${NEWER_CRIU_SUITE} failed: ${messageOf(error)}`,
    );
    return undefined;
  }
}

/** Returns the upstream version of a fetched CRIU, such as 4.2.1. */
export function versionOf({ packages }: HeadProgram): string {
  return upstreamVersion(packages.find(({ name }) => name === 'criu')?.version ?? '');
}

/**
 * Adds the newer CRIU, if the build has one. It needs a newer glibc than the rest of the tree, so it gets a loader and
 * libraries of its own.
 * @param parent the path in the tree that becomes /usr/lib/plumpos.
 */
export async function addNewerCriu(context: BuildContext, tree: RootTree, parent: string): Promise<void> {
  if (context.newerCriu === undefined) return;
  const { program, libraries, copyrights } = context.newerCriu;
  const directory = `${parent}/${NEWER_CRIU_DIRECTORY}`;
  const add = (name: string, source: string, owner: string, mode = 0o755) =>
    tree.add(`${directory}/${name}`, { kind: 'file', mode, source, owner, suite: NEWER_CRIU_SUITE });
  const installedLibraries = `${INSTALL_DIRECTORY}/${NEWER_CRIU_DIRECTORY}/lib`;
  const work = path.join(context.work, directory);
  add('criu', await relocated(made(context, 'tools'), program, work, installedLibraries), 'criu');
  for (const { soname, file, owner } of libraries) add(`lib/${soname}`, file, owner);
  for (const [name, file] of copyrights) add(`licenses/${name}/copyright`, file, name, 0o644);
}
