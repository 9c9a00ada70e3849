// Decides whether a new job waits for a free CPU, and which members' CPUs it can use.
import { architectureBlocker } from '../../model/architecture.ts';
import { isLiving, type NodeView } from '../../model/member.ts';
import { homeRoleBlocker } from '../../model/roles.ts';
import { isSentAway } from './constraints.ts';
import type { HomeContext, SlotWish } from './home-context.ts';
import { maskAllows } from './job-mask.ts';
import type { StartRequest } from './new-job.ts';
import { pinnedReasons } from './placement.ts';
import { bytesOf } from './start.ts';

/** Returns undefined for a job that starts at once. That includes one that no member can ever take, so that it fails. */
export function slotWishOf(home: HomeContext, request: StartRequest): SlotWish | undefined {
  const { wish, spec, used, hostNetwork } = request;
  if (request.now === true || wish.where !== 'best') return undefined;
  const pinned = pinnedReasons({ user: spec.user, network: hostNetwork ? 'host' : { address: '' } }, wish.nomig, used);
  const sentAway = isSentAway(home, request);
  const mayBeOn = (member: NodeView) => {
    const { stayHome, role } = home.settings();
    if (!sentAway && (pinned.length > 0 || stayHome)) return member.self;
    if (!member.self && homeRoleBlocker(role, member.role) !== undefined) return false;
    return maskAllows(wish.mask, member.number) && architectureBlocker(wish, member) === undefined;
  };
  const couldTake = (member: NodeView) =>
    isLiving(member) && mayBeOn(member) && member.memoryMB * 2 ** 20 > wish.memoryBytes;
  if ((sentAway && pinned.length > 0) || !home.members().some(couldTake)) return undefined;
  return { memoryBytes: bytesOf(request), mayBeOn };
}
