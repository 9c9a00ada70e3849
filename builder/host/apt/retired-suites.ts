// Keeps the tools that are pinned to an old suite available after Debian has stopped signing its indexes.
import type { AptSource } from '../../formats/apt-sources.ts';

/** The end of long-term support, from https://www.debian.org/releases/. */
const END_OF_SUPPORT: Readonly<Record<string, string>> = { bookworm: '2028-06-30' };

/** After that date the last index counts, if its signature is valid, and the suites with updates may be gone. */
export function pinnedSources(sources: readonly AptSource[]): readonly AptSource[] {
  const [suite = ''] = sources[0]?.suites ?? [];
  const end = END_OF_SUPPORT[suite];
  if (end === undefined || new Date().toISOString().slice(0, end.length) <= end) return sources;
  const remark = `the support of Debian ${suite} ended on ${end}, so what comes from it has no newer security updates`;
  return sources.flatMap((source) =>
    source.suites.map((name) => ({
      ...source,
      suites: [name],
      fields: { ...source.fields, 'Check-Valid-Until': 'no' },
      ...(name === suite ? { remark } : { optional: true }),
    })),
  );
}
