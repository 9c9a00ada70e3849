// Migrates many jobs at once, for `plumpos ctl expel` and `plumpos ctl bring`.
import pLimit from 'p-limit';
import { messageOf } from '../../common/base/errors.ts';
import type { Home } from '../../jobs/home/core/home.ts';
import type { HostOps } from '../../common/model/job/guest-ops.ts';
import type { Stayed, SweepReport } from '../../common/model/job/job.ts';
import { obstaclesOf } from '../../common/model/obstacles/refusal.ts';
import type { MemberClient } from '../../network/rpc/member-client.ts';

const MAX_CONCURRENT_MOVES = 4;

/** Calls `move` for each item with limited concurrency. `move` returns a reason if the job stayed. */
async function sweep<T>(items: readonly T[], move: (item: T) => Promise<Stayed | undefined>): Promise<SweepReport> {
  const stayed = (await pLimit(MAX_CONCURRENT_MOVES).map(items, move)).filter((problem) => problem !== undefined);
  return { moved: items.length - stayed.length, stayed };
}

/** Asks the homes of all other members' guests to move them away. */
export async function expelGuests(
  self: string,
  guests: Pick<HostOps, 'list'>,
  client: Pick<MemberClient, 'home'>,
): Promise<SweepReport> {
  const views = (await guests.list()).filter(({ ref, state }) => ref.home !== self && state !== 'over');
  return sweep(views, async ({ ref, command }) => {
    try {
      await client.home(ref.home).takeAway(ref);
      return undefined;
    } catch (error) {
      return { id: ref.id, command, reason: messageOf(error), obstacles: obstaclesOf(error) };
    }
  });
}

/** Brings back all jobs of this home that run elsewhere. */
export async function bringHome(home: Home): Promise<SweepReport> {
  return sweep(home.away(), async (job) => {
    try {
      await home.bring(job);
      return undefined;
    } catch (error) {
      return { id: job.id, pid: job.deputy.pid, command: job.spec.argv.join(' '), reason: messageOf(error) };
    }
  });
}
