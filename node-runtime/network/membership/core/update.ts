// The precedence rules between two pieces of information about one member.
import type { Digest, GossipState, Update } from '../../../common/model/member/gossip-message.ts';
import type { MemberEntry } from '../../../common/model/member/member.ts';

const RANK: Record<GossipState, number> = { alive: 0, suspect: 1, dead: 2, left: 3 };

/**
 * Returns true if `news` overrides the known state (SWIM §4.2). A higher incarnation wins, and only the member itself
 * raises its incarnation. Within one incarnation, suspect overrides alive and dead overrides both. `left` comes from
 * the member itself, so it overrides a death that others have inferred.
 */
export function overrides(news: StateOf, known: StateOf): boolean {
  if (news.incarnation !== known.incarnation) return news.incarnation > known.incarnation;
  return RANK[news.state] > RANK[known.state];
}

type StateOf = Pick<Update, 'state' | 'incarnation'>;

/** Returns true if an entry's content is newer than the known one. */
export function newerEntry(news: EntryVersion, known: EntryVersion): boolean {
  return news.incarnation === known.incarnation ? news.version > known.version : news.incarnation > known.incarnation;
}

type EntryVersion = Pick<MemberEntry, 'incarnation' | 'version'>;

/** Returns true if `news` has a newer state or a newer entry than `known`. */
export function digestIsNewer(news: Digest, known: Digest): boolean {
  const entry = (digest: Digest) => ({ incarnation: digest.entryIncarnation, version: digest.version });
  return overrides(news, known) || newerEntry(entry(news), entry(known));
}
