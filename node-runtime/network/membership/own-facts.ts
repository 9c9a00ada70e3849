// Builds this member's own entry from its configuration, its hardware and its NICs.
import os from 'node:os';
import { VERSION } from '../../common/base/version.ts';
import type { SelfPatch } from './core/own-entry.ts';
import type { NumberClaim } from './core/numbers.ts';
import { type Endpoint, type MemberEntry, PROTOCOL } from '../../common/model/member/member.ts';
import type { NodeConfig } from '../../common/model/member/node-config.ts';
import type { Role } from '../../common/model/member/roles.ts';
import type { Check, MigrationStatus, NicStatus, Status } from '../../common/model/member/status.ts';
import { bootTime, type MachineFacts } from '../../system/linux/machine-facts.ts';
import { readPidMax } from '../../system/linux/process/pid-max.ts';

/** The description of the machine on which the agent runs. */
export interface AgentIdentity {
  readonly kind: 'node' | 'head';
  readonly config: NodeConfig;
  readonly facts: MachineFacts;
  /** Returns the current role, which need not be that of `config`. */
  role(): Role;
  /** Its battery and temperature. */
  readonly condition?: {
    readonly announced: Pick<MemberEntry, 'temperatureC' | 'onBattery'>;
    readonly status: Pick<Status, 'temperatureC' | 'batteryPercent'>;
    checks(): Check[];
  };
  /** Both values change when the member has tested its CRIU. */
  readonly migration: { readonly status: MigrationStatus; readonly usableVersion: string };
}

/** Returns the NICs that have a carrier and an address. */
export function usableNics(nics: readonly NicStatus[]): (NicStatus & { address: string; prefix: number })[] {
  return nics.flatMap((nic) =>
    nic.carrier && nic.address !== undefined && nic.prefix !== undefined
      ? [{ ...nic, address: nic.address, prefix: nic.prefix }]
      : [],
  );
}

/** Returns the name from `plumpos.hostname=`, or else the first label of the machine's host name. */
export function ownName(config: NodeConfig): string {
  return config.hostname ?? os.hostname().split('.')[0] ?? 'plumpos';
}

/** Returns the facts that change with leases, cables, the role, sysctls and the result of the CRIU test. */
export function changingFacts(
  identity: AgentIdentity,
  nics: readonly NicStatus[],
  port: number,
  { number, by }: NumberClaim,
): SelfPatch {
  const usable = usableNics(nics);
  return {
    name: ownName(identity.config),
    endpoints: usable.map(({ address, prefix }): Endpoint => ({ address, prefix, port })),
    macs: nics.map(({ mac }) => mac),
    number,
    mapped: by === 'map',
    criu: identity.migration.usableVersion,
    role: identity.role(),
    pidMax: readPidMax(),
    ...linkOf(usable),
    ...identity.condition?.announced,
  };
}

/** A wired NIC that reports no speed, such as a virtual one, counts as fast. */
function linkOf(nics: readonly NicStatus[]): Pick<MemberEntry, 'linkMbit' | 'wifi'> {
  const speeds = nics.filter(({ wifi }) => wifi !== true).map(({ speedMbit }) => speedMbit ?? Number.POSITIVE_INFINITY);
  const fastest = Math.max(...speeds);
  return {
    linkMbit: Number.isFinite(fastest) ? fastest : undefined,
    wifi: (nics.length > 0 && speeds.length === 0) || undefined,
  };
}

/**
 * Returns this member's initial entry.
 * @param wallMs the current wall-clock time
 */
export function firstEntry(
  identity: AgentIdentity,
  { id, overlay }: Pick<MemberEntry, 'id' | 'overlay'>,
  facts: SelfPatch,
  wallMs: number,
): MemberEntry {
  const { kind, config } = identity;
  const { kernel, abi, cpuFlags, xsave, xsaveDisabled, cpuModel, cpus, memoryMB } = identity.facts;
  const nothing = { name: '', criu: '', role: '', number: 0, mapped: false, endpoints: [], macs: [] };
  const version = { incarnation: 1, version: 1, protocol: PROTOCOL, release: VERSION };
  const machine = { kernel, abi, cpuFlags, xsave, xsaveDisabled, cpuModel, cpus, memoryMB, booted: bootTime(wallMs) };
  return { id, overlay, kind, image: config.image, ...version, ...machine, ...nothing, ...facts };
}
