// Lists the NICs in sysfs and watches them for changes.
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import type { Clock } from '../../../common/base/clock.ts';
import type { NicStatus } from '../../../common/model/member/status.ts';
import { readText } from '../files/read-text.ts';

/** A NIC as the kernel reports it. */
export interface Link extends LinkKind {
  readonly name: string;
  readonly mac: string;
  readonly index: number;
  readonly driver: string;
  /** Whether the link is established. It is false while the interface is down. */
  readonly carrier: boolean;
}

/** What kind of link a NIC has. */
export type LinkKind = Pick<NicStatus, 'speedMbit' | 'wifi'>;

const ETHERNET = '1';
const NET = '/sys/class/net';

/** True for a physical NIC that is not wireless. Bridges and tunnels have no `device`. */
export function isWiredNic(name: string): boolean {
  return existsSync(`${NET}/${name}/device`) && !isWireless(name);
}

export function isWireless(name: string): boolean {
  return existsSync(`${NET}/${name}/phy80211`);
}

/** The speed is left out while there is no link, and if the driver does not know it. */
export function readLinkKind(name: string): LinkKind {
  if (isWireless(name)) return { wifi: true };
  const speedMbit = Number(read(name, 'speed'));
  return speedMbit > 0 ? { speedMbit } : {};
}

/** Returns the Ethernet interfaces that `accept` selects, ordered by interface index. */
export function readLinks(accept: (name: string) => boolean): Link[] {
  return readdirSync(NET)
    .filter((name) => name !== 'lo' && read(name, 'type') === ETHERNET && accept(name))
    .map((name) => ({
      name,
      mac: read(name, 'address'),
      index: Number(read(name, 'ifindex')),
      driver: driverOf(name),
      carrier: read(name, 'carrier') === '1',
      ...readLinkKind(name),
    }))
    .toSorted((a, b) => a.index - b.index);
}

/** Returns the MTU in bytes, or 0 if the interface is gone. */
export function readMtu(name: string): number {
  return Number(read(name, 'mtu'));
}

/** Returns '' if the interface is gone, and for `carrier` while it is down. */
function read(name: string, file: string): string {
  return readText(`${NET}/${name}/${file}`).trim();
}

function driverOf(name: string): string {
  try {
    return path.basename(readlinkSync(`${NET}/${name}/device/driver`));
  } catch {
    return '';
  }
}

const DEBOUNCE_MS = 50;
const START_RETRY_MS = 2000;
/** These polls catch changes that happen before `ip monitor` listens, or while it restarts. */
const INITIAL_POLLS_MS = [100, 300, 1000, 2000];
const POLL_INTERVAL_MS = 10_000;

/**
 * Calls `changed` whenever a link may have changed, once per burst of events. `ip -j monitor` prints no JSON, so its
 * output serves only as a trigger.
 */
export function watchLinks(clock: Clock, changed: () => void): Disposable {
  const timers = new Set<Disposable>();
  let pending = false;
  let child: ChildProcess | undefined;
  const after = (ms: number, action: () => void) => {
    const timer = clock.after(ms, () => {
      timers.delete(timer);
      action();
    });
    timers.add(timer);
  };
  const debounce = () => {
    if (pending) return;
    pending = true;
    after(DEBOUNCE_MS, () => {
      pending = false;
      changed();
    });
  };
  const startMonitor = () => {
    child = spawn('ip', ['-o', 'monitor', 'link'], { stdio: ['ignore', 'pipe', 'ignore'] });
    child.stdout?.on('data', debounce);
    child.on('error', () => {});
    child.on('close', () => child && after(START_RETRY_MS, startMonitor));
    for (const ms of INITIAL_POLLS_MS) after(ms, changed);
  };
  const poll = () => {
    changed();
    after(POLL_INTERVAL_MS, poll);
  };
  startMonitor();
  after(POLL_INTERVAL_MS, poll);
  return {
    [Symbol.dispose]: () => {
      const last = child;
      child = undefined;
      last?.kill('SIGKILL');
      for (const timer of timers) timer[Symbol.dispose]();
    },
  };
}
