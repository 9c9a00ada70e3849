// Decides whether a new job waits for a free CPU, and which members' CPUs it can use.
import type { CpuBar } from '../../../job/core/job.ts';
import { architectureObstacle } from '../../../../common/model/cpu/architecture.ts';
import { hasCores } from '../../../../common/model/job/job-spec.ts';
import { isLiving, type NodeView } from '../../../../common/model/member/member.ts';
import { homeRoleBlocker } from '../../../../common/model/member/roles.ts';
import { sameCpuObstacle } from '../../../../common/model/cpu/same-cpu.ts';
import { isLock } from '../../../../common/model/obstacles/obstacle.ts';
import { avoidedInQueue } from '../batch/batch-bars.ts';
import { isSentAway } from './constraints.ts';
import type { SlotNeed } from '../home-deps.ts';
import type { Uses } from '../home-parts.ts';
import { maskAllows } from '../job-mask.ts';
import type { StartRequest } from './new-job.ts';
import { pinnedObstacles } from './placement.ts';
import { bytesOf } from './start-offers.ts';

type Deps = Uses<'self' | 'members' | 'settings'>;

/**
 * Returns undefined for a job that starts at once. That includes one that no member can ever take, so that it fails.
 * @param bars returns the current bars of the job's batch, which can grow while it waits
 */
export function slotNeedOf(home: Deps, request: StartRequest, bars: () => readonly CpuBar[]): SlotNeed | undefined {
  const { options, spec, used, hostNetwork } = request;
  const { where } = options;
  // A reservation is worth nothing on busy CPUs, so a job with `--cores` also waits for a member that the user chose.
  // So do the jobs of `batch --home`, which submits enough of them for the whole cluster.
  const waits = where === 'best' || spec.cores !== undefined || (where === 'home' && options.batch !== undefined);
  if (request.now === true || !waits) return undefined;
  const pinned = pinnedObstacles(
    { user: spec.user, network: hostNetwork ? 'host' : { address: '' } },
    options.nomig,
    used,
  );
  const sentAway = isSentAway(home, request);
  const own = home.members().find(({ self }) => self);
  const mayBeOn = (member: NodeView) => {
    const { stayHome, role } = home.settings();
    if (!hasCores(member, spec.cores) || (typeof where === 'object' && !where.includes(member.overlay))) return false;
    if (!sentAway && (where === 'home' || pinned.length > 0 || stayHome)) return member.self;
    if (!member.self && homeRoleBlocker(role, member.role) !== undefined) return false;
    if (options.sameCpu === true && sameCpuObstacle(own, member) !== undefined) return false;
    return maskAllows(options.mask, member.number) && architectureObstacle(options, member) === undefined;
  };
  const couldTake = (member: NodeView) =>
    isLiving(member) && mayBeOn(member) && member.memoryMB * 2 ** 20 > options.memoryBytes;
  const isStuck = sentAway && pinned.some((pin) => !isLock(pin) || spec.cores === undefined);
  if (isStuck || !home.members().some(couldTake)) return undefined;
  const isAvoided = avoidedInQueue(bars, () => home.members().filter(couldTake));
  return {
    cores: spec.cores,
    memoryBytes: bytesOf(request),
    mayBeOn: (member) => mayBeOn(member) && !isAvoided(member),
    couldTake,
  };
}
