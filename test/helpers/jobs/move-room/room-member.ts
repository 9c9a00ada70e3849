// A member of a MoveRoom, and how it appears in the member list and as a placement candidate.
import type { HostRequestGuard } from '#runtime/jobs/host/core/host-request-guard.ts';
import type { Candidate } from '#runtime/jobs/home/core/start/placement.ts';
import { NO_CRIU_ON_32_BIT } from '#runtime/common/model/cpu/architecture.ts';
import type { XsaveLayout } from '#runtime/common/model/cpu/cpu-compatibility.ts';
import type { CpuModel } from '#runtime/common/model/cpu/cpu-model.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { memberEntry } from '../../network/member-room.ts';
import type { MemoryHost } from './memory-host.ts';

export interface RoomMember {
  readonly host: MemoryHost;
  power: boolean;
  /** Whether its agent is running. */
  agent: boolean;
  /** It is leaving and takes no more guests. */
  leaving: boolean;
  left: boolean;
  /** The membership protocol lists it as suspect. */
  suspect: boolean;
  /** The delay of its answers. Every request except the ping times out before that. */
  lateMs?: number | undefined;
  gate: HostRequestGuard;
  /** Overrides the default CPU features. */
  cpuFlags?: readonly string[];
  xsave?: XsaveLayout;
  cpuModel?: CpuModel;
  /** Makes it a 32-bit member without CRIU. */
  memoryMB?: number;
  is32Bit?: boolean;
  /** Overrides fields of its load report. */
  place: Partial<Candidate>;
}

/** The members as the membership protocol lists them. */
export function viewsOf(members: readonly RoomMember[], homeAddress: string): NodeView[] {
  return members.map(({ host, power, agent, left, suspect, cpuFlags, xsave, cpuModel, is32Bit, memoryMB }, index) => ({
    ...memberEntry(index),
    ...(cpuFlags === undefined ? {} : { cpuFlags }),
    ...(xsave === undefined ? {} : { xsave }),
    ...(cpuModel && { cpuModel }),
    ...(memoryMB !== undefined && { memoryMB }),
    ...(is32Bit && { abi: 'i386', criu: '' }),
    cpus: members[index]?.place.cpus ?? 1,
    name: host.name,
    overlay: host.overlay,
    macs: [host.name],
    booted: 1_700_000_000 + index,
    state: left ? 'left' : suspect ? 'suspect' : power && agent ? 'alive' : 'dead',
    addresses: [],
    self: host.overlay === homeAddress,
    silentMs: 0,
  }));
}

/** The members that answer, as placement candidates. */
export function placesOf(members: readonly RoomMember[], homeAddress: string): Candidate[] {
  return members
    .filter(({ power, left, suspect }) => power && !left && !suspect)
    .map(({ host, leaving, place, is32Bit, cpuFlags = ['sse2'], xsave = memberEntry(0).xsave }) => ({
      overlay: host.overlay,
      name: host.name,
      self: host.overlay === homeAddress,
      closed: leaving ? 'leaves the cluster' : undefined,
      runnable: host.guests.size,
      cpus: 1,
      freeBytes: 2 ** 30,
      cpuFlags,
      xsave,
      immobile: undefined,
      ...(is32Bit && { abi: 'i386', immobile: NO_CRIU_ON_32_BIT }),
      ...place,
    }));
}
