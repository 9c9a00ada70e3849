// Fetches the CRIU that heads use when their kernel is too new for the CRIU of the image's suite.
import { existsSync, lstatSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import { messageOf, PlumpError } from '#runtime/base/errors.ts';
import { isAtLeast, NEWEST_NEEDED_CRIU } from '#runtime/model/criu-versions.ts';
import type { AptSource } from '../formats/apt-sources.ts';
import { AptRoot, type AptRootOptions } from '../host/apt-root.ts';
import { debianSources } from '../host/debian-sources.ts';
import type { BuildPlan } from '../plan/build-plan.ts';
import type { StepReport } from '../progress/build-progress.ts';
import { type SelectedLibrary, selectLibraries } from './select-libraries.ts';
import { type UnpackedPackage, unpackPackages } from './unpack-packages.ts';

/** Debian 14. The codename keeps its meaning when the suite goes from testing to stable. */
export const NEWER_CRIU_SUITE = 'forky';
/** The first version that PlumpOS has not been tested with. */
const FIRST_UNTESTED = '4.3';

/** The program with everything that it needs to run on any head. */
export interface NewerCriu {
  readonly program: string;
  /** The loader is among them. */
  readonly libraries: readonly SelectedLibrary[];
  /** The packages that the program and the libraries come from. */
  readonly packages: readonly UnpackedPackage[];
  /** The copyright file of each package, by package name. */
  readonly copyrights: ReadonlyMap<string, string>;
}

type FetchOptions = Omit<AptRootOptions, 'notice' | 'kind'>;

/** Returns the apt source of that suite. A testing suite has nothing in its update and security archives. */
export function newerCriuSources({ mirror, keyring }: Pick<BuildPlan['options'], 'mirror' | 'keyring'>): AptSource[] {
  const [archive] = debianSources({ suite: NEWER_CRIU_SUITE, mirror, keyring });
  return archive ? [{ ...archive, suites: [NEWER_CRIU_SUITE] }] : [];
}

/**
 * Returns undefined if the image's own CRIU is new enough. If the suite cannot be reached, it warns and also returns
 * undefined, because the nodes and most heads do not need this CRIU.
 */
export async function fetchNewerCriu(
  imageCriu: string,
  options: FetchOptions,
  report: Pick<StepReport, 'notice' | 'warn'>,
): Promise<NewerCriu | undefined> {
  if (isAtLeast(imageCriu, NEWEST_NEEDED_CRIU)) return undefined;
  const open = (fresh: boolean) => AptRoot.open({ ...options, fresh, notice: (text) => report.notice(text) });
  try {
    const apt = await open(options.fresh === true);
    // Testing replaces packages daily, so cached package lists may name files that are gone.
    const criu = await unpackCriu(options.cache, apt).catch(async () => unpackCriu(options.cache, await open(true)));
    const version = criu.packages.find(({ name }) => name === 'criu')?.version ?? '';
    if (isAtLeast(version, FIRST_UNTESTED))
      report.notice(`CRIU ${version} is newer than the tested ${NEWEST_NEEDED_CRIU}; a head tests it before using it`);
    return criu;
  } catch (error) {
    options.signal?.throwIfAborted();
    if (!(error instanceof PlumpError) || !['PLUMP_FETCH', 'PLUMP_PACKAGE'].includes(error.code)) throw error;
    report.warn(
      `heads get only CRIU ${imageCriu}, so jobs cannot migrate to or from a head with a recent kernel ` +
        `(docs/kernels.md): fetching CRIU from Debian ${NEWER_CRIU_SUITE} failed: ${messageOf(error)}`,
    );
    return undefined;
  }
}

/** apt resolves the dependencies, because the names of library packages change in a testing suite. */
async function unpackCriu(cache: string, apt: AptRoot): Promise<NewerCriu> {
  const all = await unpackPackages(cache, apt, await apt.closure(['criu']));
  const program = findFile(all, 'usr/sbin/criu') ?? findFile(all, 'usr/bin/criu');
  if (program === undefined) throw new PlumpError('PLUMP_PACKAGE', 'the package criu contains no program criu');
  const libraries = await selectLibraries([program], all);
  const packages = all.filter(({ name }) => name === 'criu' || libraries.some(({ owner }) => owner === name));
  const copyrights = packages.flatMap(({ name }) => {
    const file = findCopyright(name, all);
    return file === undefined ? [] : [[name, file] as const];
  });
  return { program, libraries, packages, copyrights: new Map(copyrights) };
}

/** A package's documentation directory may be a link to that of another package. */
function findCopyright(name: string, packages: readonly UnpackedPackage[]): string | undefined {
  const directory = path.join(packages.find((pkg) => pkg.name === name)?.folder ?? '', 'usr/share/doc', name);
  const isLink = lstatSync(directory, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return findFile(packages, `usr/share/doc/${isLink ? readlinkSync(directory) : name}/copyright`);
}

function findFile(packages: readonly UnpackedPackage[], file: string): string | undefined {
  return packages.map(({ folder }) => path.join(folder, file)).find((candidate) => existsSync(candidate));
}
