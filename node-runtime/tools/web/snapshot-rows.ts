// Converts the agent's members, jobs and events into the rows of the page.
import { durationText } from '../../common/base/duration.ts';
import type { TypedNode } from '../../common/model/cpu/cpu-types.ts';
import type { ClusterEvent } from '../../common/model/event.ts';
import type { JobView } from '../../common/model/job/job.ts';
import type { MemberSettings } from '../../common/model/member/member-control.ts';
import { homeRoleBlocker } from '../../common/model/member/roles.ts';
import { demandOf } from './efficiency.ts';
import type { JobRow, LogEntry, MemberRow } from './wire.ts';
import { shownCommand } from '../../common/model/job/job-label.ts';

const MAX_COMMAND = 500;
/** A member is shown as crowded from this demand, in percent of its CPUs. */
const CROWDED_PERCENT = 140;

/** @param homeRole the role of the member whose jobs the page shows */
export function memberRow(
  node: TypedNode,
  settings: MemberSettings | undefined,
  trend: readonly number[],
  homeRole: string | undefined,
): MemberRow {
  const { overlay, name, self, kind, state, cpus, memoryMB, load, utilisation, speed, freeMB } = node;
  return {
    id: overlay,
    name,
    self,
    kind,
    state,
    cpus,
    memoryMB,
    load,
    utilisation,
    speed,
    settings,
    trend,
    usedMB: freeMB === undefined ? undefined : Math.max(0, memoryMB - freeMB),
    demand: utilisation === 100 ? Math.max(100, Math.round(demandOf(node))) : utilisation,
    crowded: demandOf(node) >= CROWDED_PERCENT,
    cpuType: node.cpuType,
    migratesTo: node.migratesTo,
    adaptsTo: node.adaptsTo,
    closed: closedReason(node, settings) ?? (self ? undefined : homeRoleBlocker(homeRole, node.role)),
    immobile: settings?.immobile,
  };
}

/** Returns why a member takes no jobs, as a phrase that follows its name. */
function closedReason(node: TypedNode, settings: MemberSettings | undefined): string | undefined {
  const silence = durationText(node.silentMs / 1000);
  if (node.state === 'incompatible') return `runs another release of PlumpOS (image ${node.image || 'unknown'})`;
  if (node.state === 'left') return 'has left the cluster';
  if (node.state !== 'alive') return `has not answered for ${silence}`;
  if (settings?.block === true) return 'takes no guests (block)';
  if (settings?.unfit !== undefined) return settings.unfit;
  if (node.pressed === true) return 'is short of memory';
  if (settings?.quiet === true) return 'exchanges no load, so the balancer sends it no jobs (quiet)';
  return node.blocked === true ? 'takes no guests at the moment' : undefined;
}

export function jobRow(job: JobView): JobRow {
  const { pid, id, uid, state, host, atHome, moves, memoryBytes, cpuMs, cpuPercent, locked } = job;
  const command = shownCommand(job);
  return {
    pid,
    id,
    uid,
    state,
    host,
    atHome,
    moves,
    memoryBytes,
    cpuMs,
    cpuPercent,
    locked,
    started: Date.parse(job.started),
    command: command.length > MAX_COMMAND ? `${command.slice(0, MAX_COMMAND)}…` : command,
  };
}

/** Returns the entry of the migration log for an event, if it has one. */
export function logEntries({ seq, time, type, text, fields }: ClusterEvent): LogEntry[] {
  const entry = { key: `${time} ${seq}`, time: Date.parse(time), text };
  if (type === 'job.stays') return [entry];
  if (!['job.moved', 'guest.came', 'guest.left'].includes(type)) return [];
  const { pid, from, to, why = 'request', frozenMs } = fields;
  const move = {
    pid: Number(pid),
    from: String(from),
    to: String(to),
    why: type === 'job.moved' ? String(why) : 'guest',
    frozenMs: typeof frozenMs === 'number' ? frozenMs : undefined,
  };
  return [{ ...entry, move }];
}
