// Groups fault cases into rounds, so that one slow fault such as a power cut serves several cases.
import type { HeldTrial } from '../../helpers/jobs/faulty-move/trial.ts';
import type { Case } from './cases.ts';

/** Cases that run concurrently and share one fault. */
export type Round = readonly Case[];

/** Maximum of paused migrations. With more, the first one's request would be retried before the fault is injected. */
const MAX_HELD = 3;

/** Faults that are injected from outside and therefore hit all paused migrations at once. */
const SHARED_FAULTS = ['agent', 'relay', 'power', 'cut'];

/** Groups the cases that can share a fault, keeping their order. Every other case gets a round of its own. */
export function groupIntoRounds(cases: readonly Case[]): readonly Round[] {
  const groups = Map.groupBy(cases, (faultCase) =>
    mayHold(faultCase) ? JSON.stringify([faultCase.blow, faultCase.options, sideOf(faultCase)]) : faultCase.name,
  );
  return [...groups.values()].flatMap((group) => spread(group, Math.ceil(group.length / MAX_HELD)));
}

/** Whether the case's migration can pause beside others. */
export function mayHold(faultCase: Case): faultCase is Case & HeldTrial {
  return typeof faultCase.when === 'object' && SHARED_FAULTS.includes(faultCase.blow.kind);
}

/** Returns `host`, `home` or `abort`. Each has its own sequence of fault points, so they do not share rounds. */
function sideOf({ when, fails }: Case): string | undefined {
  return fails === undefined ? (typeof when === 'object' ? when.operation.split('.')[0] : undefined) : 'abort';
}

/** Deals the cases out round-robin, so that a round's phases are far apart. */
function spread(group: readonly Case[], rounds: number): Round[] {
  return Array.from({ length: rounds }, (_, round) => group.filter((_case, index) => index % rounds === round));
}
