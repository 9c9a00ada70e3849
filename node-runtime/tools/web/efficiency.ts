// The balancing efficiency that the overview shows.
import type { NodeView } from '../../common/model/member/member.ts';
import { STANDARD_SPEED } from '../../common/model/cpu/speed.ts';

type Loaded = Pick<NodeView, 'load' | 'speed' | 'cpus' | 'blocked'>;

/** Returns the CPU time that the member's processes want, in percent of all its CPUs. */
export function demandOf({ load = 0, speed = 0 }: Loaded): number {
  return (load * speed) / STANDARD_SPEED;
}

/** Whether the member's processes want at least half a CPU more than it has. */
function isOverloaded(member: Loaded): boolean {
  return demandOf(member) >= 100 + 50 / member.cpus;
}

/**
 * Returns how fast the jobs of the most overloaded member run, in percent of their speed under an even load. It is 100
 * if no member is overloaded, since idle members are no fault when there is too little work. A member that takes no
 * guests counts only while it is overloaded itself.
 */
export function efficiencyOf(members: readonly Loaded[]): number {
  let capacity = 0;
  let work = 0;
  let worst = { load: 0, speed: STANDARD_SPEED };
  for (const member of members) {
    const { load, speed, cpus, blocked } = member;
    if (load === undefined || speed === undefined || (blocked === true && !isOverloaded(member))) continue;
    capacity += cpus * speed;
    work += load * cpus * speed;
    if (isOverloaded(member) && load > worst.load) worst = { load, speed };
  }
  if (worst.load === 0) return 100;
  // A job gains nothing once it has a CPU to itself.
  const evenLoad = Math.max(work / capacity, (100 * STANDARD_SPEED) / worst.speed);
  return Math.min(100, Math.round((100 * evenLoad) / worst.load));
}
