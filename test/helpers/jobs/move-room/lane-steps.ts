// Runs jobs in a MoveRoom that leave a lane.
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from './move-room.ts';
import type { Program } from './start-request.ts';

export const LINGER_MS = 30_000;

export function roomWithLinger(lingerMs = LINGER_MS): MoveRoom {
  const room = new MoveRoom();
  room.settings = { ...room.settings, lingerMs };
  return room;
}

/** Starts a program that will leave a lane. */
export function runPlain(room: MoveRoom, where: string, program: Program = {}): Promise<Job> {
  return room.run(where, { pid: 4000, publish: [], ...program });
}

/** Lets the deputy report the program's status, and gives the host the time to answer home. */
export async function exit(room: MoveRoom, job: Job, status = 0): Promise<void> {
  for (const guest of room.members.get(job.host)?.host.guests.values() ?? [])
    if (guest.ref.id === job.id) guest.runs = false;
  room.home.ended(job.id, job.deputy.token, status);
  room.deputies.all.delete(job.id);
  await room.clock.passGently(300);
}

export async function leaveLane(room: MoveRoom, where: string, program: Program = {}): Promise<Job> {
  const job = await runPlain(room, where, program);
  await exit(room, job);
  return job;
}
