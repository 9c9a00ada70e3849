// The events that the membership protocol reports.
import type { MemberEntry } from '../../../common/model/member/member.ts';

/** A change as this member sees it. */
export type MembershipEvent =
  | { readonly type: 'joined' | 'back' | 'suspect' | 'dead' | 'left' | 'incompatible'; readonly entry: MemberEntry }
  /** A member's entry changed, for example its address or name. */
  | { readonly type: 'changed'; readonly entry: MemberEntry }
  /** A machine came back with a new key, and its old entry was removed. */
  | { readonly type: 'replaced'; readonly entry: MemberEntry }
  /** Two live members claim the same MAC or LAN address. */
  | {
      readonly type: 'twice';
      readonly entry: MemberEntry;
      readonly other: MemberEntry;
      readonly what: 'mac' | 'address';
      readonly value: string;
    }
  /** This member gave up its number to a member that booted earlier or has the number from a map. */
  | { readonly type: 'number'; readonly entry: MemberEntry; readonly before: number }
  /** This member refuted a suspicion or a report of its death. */
  | { readonly type: 'refuted'; readonly entry: MemberEntry };
