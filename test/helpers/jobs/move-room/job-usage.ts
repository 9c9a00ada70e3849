// Lets the jobs of a MoveRoom use CPU time and memory, and end.
import type { Job } from '#runtime/jobs/job/core/job.ts';
import type { GuestUsage } from '#runtime/common/model/job/guest.ts';
import { endGuest, type MemoryGuest } from './memory-guest.ts';
import type { MoveRoom } from './move-room.ts';

export const MB = 2 ** 20;

export function guestOf(room: MoveRoom, job: Job): MemoryGuest {
  return [...room.member(room.hostName(job)).host.guests.values()].find(({ ref }) => ref.id === job.id)!;
}

/** Sets what the job's host reports from now on. */
export function use(room: MoveRoom, job: Job, usage: Partial<GuestUsage>): void {
  guestOf(room, job).usage = { cpuMs: 0, waitMs: 0, ownBytes: 0, residentBytes: 0, mappedBytes: 0, ...usage };
}

/** Reports the end as a deputy does. */
export async function exit(room: MoveRoom, job: Job, status = 0, usage = { cpuMs: 0, residentBytes: MB }) {
  room.home.records.measured(job.id, job.deputy.token, { usage, isSignalled: status > 128 });
  room.home.ended(job.id, job.deputy.token, status);
  await room.clock.passGently(1000);
}

export async function killForMemory(room: MoveRoom, job: Job, killedAtBytes: number): Promise<void> {
  const guest = guestOf(room, job);
  guest.killedAtBytes = killedAtBytes;
  endGuest(guest);
  await room.clock.passGently(2000);
}
