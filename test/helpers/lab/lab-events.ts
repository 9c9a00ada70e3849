// Reads the events of the lab's head.
import type { ClusterEvent } from '#runtime/common/model/event.ts';
import type { LabUnderTest } from './lab.ts';

/** The sequence number of the head's latest event. */
export async function lastSeq(lab: LabUnderTest): Promise<number> {
  return (await lab.events('head')).at(-1)?.seq ?? 0;
}

/** The migrations that the head completed after the event `seq`. */
export async function movesAfter(lab: LabUnderTest, seq: number): Promise<readonly ClusterEvent[]> {
  return (await lab.events('head', seq)).filter(({ type }) => type === 'job.moved');
}
