// Submits, lists and ends the jobs of a BalancedRoom's home.
import { hasEnded } from '#runtime/jobs/job/core/job-state.ts';
import type { BalancedRoom } from './balanced-room.ts';
import type { Program } from '../jobs/move-room/start-request.ts';

/** Requests jobs with the PIDs from `first` on, all at once, and lets two seconds pass. */
export async function submit(
  { room }: BalancedRoom,
  first: number,
  count: number,
  program: Program = {},
): Promise<void> {
  for (let pid = first; pid < first + count; pid++) room.ask('best', { ...program, pid }).catch(() => {});
  await room.clock.passGently(2000);
}

export const live = ({ room }: BalancedRoom) => room.home.jobs().filter((job) => !hasEnded(job));
export const running = (cluster: BalancedRoom) =>
  live(cluster)
    .map(({ deputy }) => deputy.pid)
    .toSorted((a, b) => a - b);
export const queued = ({ room }: BalancedRoom) => room.home.queued().map(({ request }) => request.deputy.pid);

export async function finish(cluster: BalancedRoom, pid: number): Promise<void> {
  const job = cluster.room.home.byPid(pid);
  cluster.room.home.ended(job?.id ?? '', job?.deputy.token ?? '', 0);
  await cluster.room.clock.passGently(900);
}
