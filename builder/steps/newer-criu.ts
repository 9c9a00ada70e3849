// Fetches the CRIU that heads use when their kernel is too new for the CRIU of the image's suite.
import { messageOf, PlumpError } from '#runtime/base/errors.ts';
import { isAtLeast, NEWEST_NEEDED_CRIU } from '#runtime/model/criu-versions.ts';
import type { AptSource } from '../formats/apt-sources.ts';
import { AptRoot, type AptRootOptions } from '../host/apt-root.ts';
import { debianSources } from '../host/debian-sources.ts';
import type { BuildPlan } from '../plan/build-plan.ts';
import type { StepReport } from '../progress/build-progress.ts';
import { type HeadProgram, unpackHeadProgram } from './head-program.ts';

/** Debian 14. The codename keeps its meaning when the suite goes from testing to stable. */
export const NEWER_CRIU_SUITE = 'forky';
/** The first version that PlumpOS has not been tested with. */
const FIRST_UNTESTED = '4.3';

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
): Promise<HeadProgram | undefined> {
  if (isAtLeast(imageCriu, NEWEST_NEEDED_CRIU)) return undefined;
  const open = (fresh: boolean) => AptRoot.open({ ...options, fresh, notice: (text) => report.notice(text) });
  const unpackCriu = (apt: AptRoot) => unpackHeadProgram(options.cache, apt, 'criu', 'criu');
  try {
    const apt = await open(options.fresh === true);
    // Testing replaces packages daily, so cached package lists may name files that are gone.
    const criu = await unpackCriu(apt).catch(async () => unpackCriu(await open(true)));
    const version = criu.packages.find(({ name }) => name === 'criu')?.version ?? '';
    if (isAtLeast(version, FIRST_UNTESTED))
      report.notice(`CRIU ${version} is newer than the tested ${NEWEST_NEEDED_CRIU}; a head tests it before using it`);
    return criu;
  } catch (error) {
    options.signal?.throwIfAborted();
    if (!(error instanceof PlumpError) || !['PLUMP_FETCH', 'PLUMP_PACKAGE'].includes(error.code)) throw error;
    report.warn(
      `heads get only CRIU ${imageCriu}, so jobs cannot migrate to or from a head with a recent kernel ` +
        `(docs/image.md): fetching CRIU from Debian ${NEWER_CRIU_SUITE} failed: ${messageOf(error)}`,
    );
    return undefined;
  }
}
