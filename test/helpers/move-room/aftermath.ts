// Checks the invariants that must hold for a job in a MoveRoom after a fault has played out.
import type { Job } from '#runtime/job/core/job.ts';
import type { MoveRoom } from './move-room.ts';

export interface Wanted {
  readonly room: MoveRoom;
  /** The job as it was last seen. */
  readonly job: Job;
  readonly locks: boolean;
  /** The pattern of the deputy's message if the job is allowed to have ended; undefined if it must still run. */
  mayEnd(): RegExp | undefined;
  /** If set, the job must have ended with this status. */
  readonly status?: number | undefined;
}

const SETTLE_MS = 5000;

/** Lists the violated invariants. The job must run exactly once or have ended as allowed, and leave nothing behind. */
export async function wrongWith(wanted: Wanted): Promise<string[]> {
  const { room, job } = wanted;
  const written = room.files.written(job.id).length;
  await room.clock.passGently(SETTLE_MS);
  const now = room.home.jobs().find(({ id }) => id === job.id);
  if (!room.member('home').agent || now === undefined || now.end !== undefined) return wrongWithEnded(wanted);
  const lives = room.files.written(job.id).length > written;
  return [...(lives ? [] : ['it does not run']), ...wrongWithLiving({ ...wanted, job: now })];
}

function wrongWithLiving({ room, job, locks, status }: Wanted): string[] {
  const host = room.hostName(job);
  return [
    ...(status === undefined ? [] : ['the job should have ended']),
    ...unlike('signals', room.signals.heard(job), room.signals.wanted(job)),
    ...(job.move === undefined && job.resuming === undefined ? [] : ['the migration has not finished']),
    ...(job.owed.length === 0 ? [] : ['a stale copy remains']),
    ...unlike('copies', room.copies(), [{ on: host, runs: true, state: 'running' }]),
    ...unlike('images', room.images(), []),
    ...unlike('access', [...room.kernel.access.keys()], job.local ? [] : [`1000 ${job.host}`]),
    ...unlike('routes', [...room.kernel.routes.values()], [host === 'home' ? 'here' : job.host]),
    ...unlike('ports', [...room.kernel.ports.keys()], [job.id]),
    ...unlike('stream', room.deputies.all.get(job.id)?.stream, job.host),
    ...unlike('journal', room.journal.size, 1),
    ...unlike('lock', room.files.lockedBy(), locks ? [`${job.host} ${job.generation}`] : []),
  ];
}

function wrongWithEnded({ room, job, mayEnd, status = 125 }: Wanted): string[] {
  const allowed = mayEnd();
  // A member that never answers again stays fenced, because it may still have pending writes.
  const isSilent = (key: string) =>
    [...room.members.values()].every(({ host, power }) => !power || !key.endsWith(` ${host.overlay}`));
  const cutOff = [...room.kernel.access].filter(([key, state]) => state === 'fenced' && isSilent(key));
  const access = [...room.kernel.access].filter(([key]) => !cutOff.some(([other]) => other === key));
  const told = room.deputies.told.get(job.id);
  const text = told?.text ?? '';
  return [
    ...(allowed === undefined ? [`it is gone: ${text}`] : []),
    ...(allowed?.test(text) === false ? [`its deputy was told '${text}'`] : []),
    ...(told === undefined || told.status === status ? [] : [`its deputy was told ${told.status}`]),
    ...unlike('copies', room.copies(), []),
    ...unlike('access', access, []),
    ...unlike('routes', [...room.kernel.routes], []),
    ...unlike('ports', [...room.kernel.ports.keys()], []),
    ...unlike('journal', [...room.journal.keys()], cutOff.length > 0 ? [job.id] : []),
    ...unlike('lock', room.files.lockedBy(), []),
    ...unlike('deputies', [...room.deputies.all.keys()], []),
  ];
}

function unlike(what: string, is: unknown, wanted: unknown): string[] {
  const [a, b] = [JSON.stringify(is), JSON.stringify(wanted)];
  return a === b ? [] : [`${what}: ${a} instead of ${b}`];
}
