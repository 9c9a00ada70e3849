// Checks the invariants that must hold for a job in a MoveRoom after a fault has played out.
import type { Job } from '#runtime/jobs/job/core/job.ts';
import type { MoveRoom } from './move-room.ts';
import { jobsIn } from './start-request.ts';
import { hasEnded, isInTransit } from '#runtime/jobs/job/core/job-state.ts';

export interface Expectation {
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
export async function violations(expected: Expectation): Promise<string[]> {
  const { room, job } = expected;
  const written = room.files.written(job.id).length;
  await room.clock.passGently(SETTLE_MS);
  const now = room.home.jobs().find(({ id }) => id === job.id);
  const waiting = [...room.members.values()].flatMap(({ host }) => host.lanes.waiting());
  const lanes = mismatch('lanes', waiting, []);
  if (!room.member('home').agent || now === undefined || hasEnded(now))
    return [...lanes, ...violationsOfEndedJob(expected)];
  const lives = room.files.written(job.id).length > written;
  return [...lanes, ...(lives ? [] : ['it does not run']), ...violationsOfLiveJob({ ...expected, job: now })];
}

function violationsOfLiveJob({ room, job, locks, status }: Expectation): string[] {
  const host = room.hostName(job);
  return [
    ...(status === undefined ? [] : ['the job should have ended']),
    ...mismatch('signals', room.signals.heard(job), room.signals.wanted(job)),
    ...(!isInTransit(job) ? [] : ['the migration has not finished']),
    ...(job.staleCopies.every(({ member }) => isOff(room, member)) ? [] : ['a stale copy remains']),
    ...mismatch('copies', room.copies(), [{ on: host, runs: true, state: 'running' }]),
    ...mismatch('images', room.images(), []),
    ...mismatch('access', [...room.kernel.access.keys()], job.local ? [] : [`1000 ${job.host}`]),
    ...mismatch('routes', [...room.kernel.routes.values()], [host === 'home' ? 'here' : job.host]),
    ...mismatch('ports', [...room.kernel.ports.keys()], [job.id]),
    ...mismatch('stream', room.deputies.all.get(job.id)?.stream, job.host),
    ...mismatch('journal', room.journal.size, 1),
    ...mismatch('lock', room.files.lockedBy(), locks ? [`${job.host} ${job.generation}`] : []),
  ];
}

function violationsOfEndedJob({ room, job, mayEnd, status = 125 }: Expectation): string[] {
  const allowed = mayEnd();
  const isKept = jobsIn(room.journal).some(({ staleCopies }) => staleCopies.some(({ member }) => isOff(room, member)));
  const told = room.deputies.told.get(job.id);
  const text = told?.text ?? '';
  return [
    ...(allowed === undefined ? [`it is gone: ${text}`] : []),
    ...(allowed?.test(text) === false ? [`its deputy was told '${text}'`] : []),
    ...(told === undefined || told.status === status ? [] : [`its deputy was told ${told.status}`]),
    ...mismatch('copies', room.copies(), []),
    ...mismatch('access', [...room.kernel.access], []),
    ...mismatch('routes', [...room.kernel.routes], []),
    ...mismatch('ports', [...room.kernel.ports.keys()], []),
    ...mismatch('journal', [...room.journal.keys()], isKept ? [job.id] : []),
    ...mismatch('lock', room.files.lockedBy(), []),
    ...mismatch('deputies', [...room.deputies.all.keys()], []),
  ];
}

/** The journal keeps the copy on a member that never answers again. */
function isOff(room: MoveRoom, member: string): boolean {
  return room.members.get(member)?.power !== true;
}

function mismatch(what: string, actual: unknown, expected: unknown): string[] {
  const [a, b] = [JSON.stringify(actual), JSON.stringify(expected)];
  return a === b ? [] : [`${what}: ${a} instead of ${b}`];
}
