import type { HeldTrial } from '../../helpers/faulty-move/trial.ts';
import type { Case } from './cases.ts';

/** Cases that are played in one go. */
export type Round = readonly Case[];

/** Moves that hold at once. With more of them the first would be asked for again before the blow comes. */
const MAX_HELD = 3;

/** Blows from outside, which find every move that holds where it is. */
const FOR_ALL = ['agent', 'relay', 'power', 'cut'];

/** Cases that one failure can come for go together, in the order of their moments; any other is a round of its own. */
export function together(cases: readonly Case[]): readonly Round[] {
  const alike = Map.groupBy(cases, (one) =>
    mayHold(one) ? JSON.stringify([one.blow, one.options, sideOf(one)]) : one.name,
  );
  return [...alike.values()].flatMap((group) => spread(group, Math.ceil(group.length / MAX_HELD)));
}

/** Can its move hold beside others until the blow comes? Not where it waits for the lock that the blow takes from all of them. */
export function mayHold(one: Case): one is Case & HeldTrial {
  return typeof one.when === 'object' && one.when.operation !== 'home.unlock' && FOR_ALL.includes(one.blow.kind);
}

/** Asked for by home's agent, or of a move that is given up: each has an order of its own. */
function sideOf({ when, fails }: Case): string | undefined {
  return fails === undefined ? (typeof when === 'object' ? when.operation.split('.')[0] : undefined) : 'abort';
}

/** Moments that are far from each other go together. */
function spread(group: readonly Case[], rounds: number): Round[] {
  return Array.from({ length: rounds }, (_, round) => group.filter((_one, index) => index % rounds === round));
}
