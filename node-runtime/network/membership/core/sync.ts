// Splits and compares the digests of a push-pull sync.
import type { Digest } from '../../../common/model/member/gossip-message.ts';
import { digestIsNewer } from './update.ts';

/** The digests of all members that the sender knows with `after` < id ≤ `upto`, sorted by id. */
export interface Range {
  readonly after: string;
  /** An empty string means that there is no upper bound. */
  readonly upto: string;
  readonly digests: readonly Digest[];
}

/** Splits the digests into contiguous ranges of at most `size` digests. */
export function toRanges(digests: readonly Digest[], size: number): Range[] {
  const sorted = [...digests].sort((a, b) => (a.id < b.id ? -1 : 1));
  const ranges: Range[] = [];
  for (let start = 0; start === 0 || start < sorted.length; start += size) {
    const part = sorted.slice(start, start + size);
    const last = start + size >= sorted.length;
    ranges.push({
      after: sorted[start - 1]?.id ?? '',
      upto: last ? '' : (part.at(-1)?.id ?? ''),
      digests: part,
    });
  }
  return ranges;
}

/** `tell` has the ids that the sender lacks or has in an older version, and `ask` those that it has in a newer one. */
export interface Difference {
  readonly tell: readonly string[];
  readonly ask: readonly string[];
}

/** Compares a received range with our own digests. */
export function compare(range: Range, mine: readonly Digest[]): Difference {
  const theirs = new Map(range.digests.map((digest) => [digest.id, digest]));
  const own = new Map(mine.map((digest) => [digest.id, digest]));
  const inside = (id: string) => id > range.after && (range.upto === '' || id <= range.upto);
  const tell = mine.filter((digest) => {
    if (!inside(digest.id)) return false;
    const known = theirs.get(digest.id);
    return known === undefined ? isPresent(digest) : digestIsNewer(digest, known);
  });
  const ask = range.digests.filter((digest) => {
    const known = own.get(digest.id);
    return known === undefined ? isPresent(digest) : digestIsNewer(digest, known);
  });
  return { tell: tell.map((digest) => digest.id), ask: ask.map((digest) => digest.id) };
}

/** Dead and departed members are synced only to members that already know them. */
function isPresent(digest: Digest): boolean {
  return digest.state === 'alive' || digest.state === 'suspect';
}
