// Computes the agent's phase and the report of `plumpos status`, including the clock, network and config checks.
import os from 'node:os';
import { isLiving, type NodeView } from '../common/model/member/member.ts';
import type { Clock } from '../common/base/clock.ts';
import type { NodeConfig } from '../common/model/member/node-config.ts';
import { ROLES } from '../common/model/member/roles.ts';
import { nicStateText } from '../common/display/nic-text.ts';
import type { Check, NicStatus, Phase, Status, Unchecked } from '../common/model/member/status.ts';
import type { Cluster } from './cluster/cluster.ts';
import { type AgentIdentity, ownName, usableNics } from '../network/membership/own-facts.ts';
import type { NicSource } from './cluster/cluster-session.ts';

/** NICs that are present but cannot be used. */
interface UnusableNics {
  /** On a node: the PCI IDs of the NICs that have no driver. */
  driverless?(): readonly string[];
  /** On a node: whether it has a Wi-Fi card for which the image has no driver. */
  hasUnusedWifi?(): boolean;
}

/** The sources of the status. */
export interface StatusDeps {
  readonly identity: AgentIdentity;
  readonly nics: NicSource & UnusableNics;
  readonly cluster: Cluster;
  readonly clock: Clock;
  /** Returns the checks of other services, such as a head's firewall. */
  moreChecks(): Check[];
  /** Returns those of them that could not be made. */
  unchecked(): Unchecked[];
  /** Returns the speed of one CPU. */
  speed(): number;
  /** Returns true once the agent is shutting down. */
  stopping(): boolean;
}

/** An earlier time is certainly wrong, because it predates PlumpOS 7. */
export const MIN_SANE_CLOCK = Date.UTC(2026, 0, 1);
const CHECK_ORDER = [
  'key',
  'members',
  'wireguard',
  'clock',
  'firewall',
  'multicast',
  'peer',
  'network',
  'config',
  'power',
  'cpus',
] as const;

/**
 * Returns the agent's phase. A member is `joined` once it has an address, has sent an announcement, and runs the
 * overlay and membership, even if it is the only member. Without a secret it stays `ready`.
 */
export function phaseOf({ cluster, nics, stopping }: Pick<StatusDeps, 'cluster' | 'nics' | 'stopping'>): Phase {
  if (stopping()) return 'leaving';
  if (cluster.left) return 'left';
  const session = cluster.session;
  const joined =
    session !== undefined &&
    session.problem === undefined &&
    session.membership !== undefined &&
    session.announced &&
    usableNics(nics.list()).length > 0;
  return joined ? 'joined' : 'ready';
}

/** Returns the data that `plumpos status` shows. */
export function statusOf(deps: StatusDeps): Status {
  const { identity, nics, cluster, clock } = deps;
  const { config, facts, kind } = identity;
  const views = cluster.views();
  const self = views.find((view) => view.self);
  const driverless = nics.driverless?.() ?? [];
  const unchecked = deps.unchecked();
  return {
    phase: phaseOf({ cluster, nics, stopping: () => deps.stopping() }),
    id: cluster.session?.id ?? '',
    name: ownName(config),
    number: self?.number ?? 0,
    role: identity.role(),
    kind,
    image: config.image,
    version: config.version,
    kernel: facts.kernel,
    secureBoot: facts.secureBoot,
    hasSecret: cluster.hasSecret,
    overlay: cluster.session?.overlayAddress ?? '',
    uptimeSeconds: Math.round(os.uptime()),
    speed: deps.speed(),
    migration: identity.migration.status,
    nics: [...nics.list()],
    ...(driverless.length > 0 ? { driverlessNics: driverless } : {}),
    ...identity.condition?.status,
    checks: orderedChecks([
      clockCheck(clock),
      ...configChecks(config),
      // The NIC service of a head says why it has no usable interface.
      ...(kind === 'head' && nics.list().length === 0
        ? []
        : [networkCheck(nics.list(), driverless, wifiAdvice(nics, config))]),
      ...cluster.checks(),
      ...microcodeChecks(views),
      // These come last, because their texts end with a command to paste.
      ...deps.moreChecks(),
    ]),
    ...(unchecked.length > 0 ? { unchecked } : {}),
    members: views.filter(isLiving).length,
  };
}

/** The check `config`: reports an unknown role on the kernel command line. */
export function configChecks({ unknownRole }: Pick<NodeConfig, 'unknownRole'>): Check[] {
  if (unknownRole === undefined) return [];
  const text = `plumpos.role=${unknownRole} is no role (${ROLES.join(', ')}): single is used`;
  return [{ name: 'config', ok: false, text }];
}

/**
 * The check `cpus`: names the nodes that differ from another member only in having TSX, which Intel's later microcode
 * disables. It passes, because the cluster works.
 */
export function microcodeChecks(members: readonly Pick<NodeView, 'name' | 'kind' | 'state' | 'cpuFlags'>[]): Check[] {
  const living = members.filter(isLiving);
  const withTsx = living.filter(({ kind, cpuFlags }) => kind === 'node' && cpuFlags.includes('rtm'));
  if (withTsx.length === 0) return [];
  const others = (flags: readonly string[]) => flags.filter((flag) => flag !== 'rtm' && flag !== 'hle').join();
  const updated = new Set(living.flatMap(({ cpuFlags }) => (cpuFlags.includes('rtm') ? [] : [others(cpuFlags)])));
  const [first, ...more] = withTsx.filter(({ cpuFlags }) => updated.has(others(cpuFlags)));
  if (first === undefined) return [];
  const names = more.length === 0 ? first.name : `${first.name} and ${more.length} more`;
  const text = `the microcode of ${names} seems old: otherwise equal CPUs lack its TSX. An image updates it if it is built with --firmware`;
  return [{ name: 'cpus', ok: true, text }];
}

function clockCheck(clock: Clock): Check {
  const time = new Date(clock.wall()).toISOString().slice(0, 16).replace('T', ' ');
  const ok = clock.wall() >= MIN_SANE_CLOCK;
  return { name: 'clock', ok, text: ok ? `${time} UTC` : `${time} UTC cannot be right: set it in the firmware` };
}

function wifiAdvice(nics: UnusableNics, { wifi }: NodeConfig): string | undefined {
  if (nics.hasUnusedWifi?.() !== true) return undefined;
  const remedy = wifi === undefined ? 'boot an image that was built with --wifi SSID' : 'use a supported Wi-Fi adapter';
  return `plug in a USB Ethernet adapter, or ${remedy}`;
}

/**
 * The check `network`: which NICs have an address, or why none has. A NIC without a driver is always named, but the
 * check passes as long as another NIC works.
 */
export function networkCheck(nics: readonly NicStatus[], driverless: readonly string[] = [], forWifi?: string): Check {
  const usable = usableNics(nics);
  const text =
    usable.length > 0
      ? usable.map(addressText).join(', ')
      : noAddress(nics, driverless.length === 0 ? forWifi : undefined);
  const check = { name: 'network', ok: usable.length > 0, text } as const;
  if (driverless.length === 0) return check;
  const advice = "build the image with --all-modules, or with --kernel and a kernel from Debian's backports";
  const noDriver = `no driver for the NIC with PCI ID ${driverless.join(', ')}: ${advice}`;
  return { ...check, text: nics.length === 0 ? noDriver : `${text}; ${noDriver}` };
}

function addressText({ name, address, state }: NicStatus): string {
  const why = state === 'link-local' ? ' (link-local: no DHCP server answers)' : '';
  return `${name} ${address}${why}`;
}

function noAddress(nics: readonly NicStatus[], forWifi: string | undefined): string {
  const plugged = nics.filter(({ carrier }) => carrier);
  if (nics.length === 0 && forWifi !== undefined) return `this PC has only Wi-Fi: ${forWifi}`;
  if (nics.length === 0) return 'no network card was found: the kernel may lack its driver';
  const failed = nics.filter(({ state }) => state === 'failed');
  if (plugged.length === 0 && failed.length > 0)
    return failed.map((nic) => `${nic.name} (${nic.driver}) ${nicStateText(nic)}`).join(', ');
  const radio = nics.find(({ wifi }) => wifi === true);
  if (plugged.length === 0 && radio !== undefined)
    return `${radio.name} is not connected: the Wi-Fi network is out of reach, or its name or passphrase is wrong`;
  if (plugged.length === 0) return `no network card has a cable (${nics.map(({ name }) => name).join(', ')})`;
  return `no network card has an address yet: ${plugged.map((nic) => `${nic.name} ${nicStateText(nic)}`).join(', ')}`;
}

/** Returns one check per name, in a fixed order. Failures of one name are joined; otherwise the first is kept. */
function orderedChecks(all: readonly Check[]): Check[] {
  return CHECK_ORDER.flatMap((name) => {
    const named = all.filter((check) => check.name === name);
    const failed = named.filter((check) => !check.ok);
    if (failed.length > 0) return [{ name, ok: false, text: failed.map(({ text }) => text).join('; ') }];
    return named.slice(0, 1);
  });
}
