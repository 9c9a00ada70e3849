// Measures the CPU cost of the real balancer by running 14 of them in one process over loopback UDP.
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { systemClock } from '#runtime/common/base/clock.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import { OPEN_KNOBS } from '#runtime/policy/balance/core/knobs.ts';
import { DECAY } from '#runtime/common/model/member/decay.ts';
import type { HomeOps } from '#runtime/common/model/job/guest-ops.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { readGuests } from '#runtime/policy/balance/guest-readings.ts';
import { MemberBalance } from '#runtime/policy/balance/member-balance.ts';
import type { Guest } from '#runtime/jobs/host/guest.ts';
import { cpuTimeReader } from '#runtime/policy/balance/linux/cpu-times.ts';
import { GuestCgroup } from '#runtime/jobs/host/linux/guest-cgroup.ts';
import { memoryState } from '#runtime/system/linux/memory-state.ts';
import { memberEntry } from '../../helpers/network/member-room.ts';
import { hostText } from '../host-text.ts';

const MEMBERS = 14;
const OVERLAYS = Array.from({ length: MEMBERS }, (_, index) => memberEntry(index).overlay);
/** Warm-up time, after which V8 has compiled the hot code. */
const WARM_MS = 10_000;
const WATCH_MS = 30_000;
/** The files of a fake cgroup, with the figures of a small program. */
const FILES: Readonly<Record<string, string>> = {
  'cpu.stat':
    'usage_usec 1000000\nuser_usec 990000\nsystem_usec 10000\nnr_periods 0\nnr_throttled 0\nthrottled_usec 0\n',
  'memory.stat': 'anon 8388608\nfile 1048576\nkernel_stack 16384\npagetables 65536\nsock 0\nshmem 0\n',
  'memory.swap.current': '0\n',
  'cgroup.procs': `${process.pid}\n`,
  'cgroup.threads': `${process.pid}\n`,
};

/** Prints the CPU time per balancer. Each has two jobs and reads this machine's real CPU and memory figures. */
export async function cpu(): Promise<void> {
  const scratch = mkdtempSync(path.join(os.tmpdir(), 'plumpos-bench-'));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(path.join(scratch, name), text);
  await using sockets = await Sockets.open();
  const balances = sockets.all.map((_, index) => balanceOf(index, sockets, scratch));
  try {
    await wait(WARM_MS);
    const from = process.cpuUsage();
    const startMs = performance.now();
    const heard = sockets.heard;
    await wait(WATCH_MS);
    const elapsedMs = performance.now() - startMs;
    const { user, system } = process.cpuUsage(from);
    const percent = (100 * (user + system)) / 1000 / elapsedMs / MEMBERS;
    const datagrams = ((sockets.heard - heard) / MEMBERS / elapsedMs) * 1000;
    console.log('| measured | value | aim |\n|---|---|---|');
    console.log(`| host | ${hostText()} | |`);
    console.log(
      `| balancer of one of ${MEMBERS} members, two jobs each | ${percent.toFixed(2)} % of a CPU | ≤ 0.5 % |`,
    );
    console.log(`| datagrams it gets | ${datagrams.toFixed(1)} a second | |`);
  } finally {
    for (const balance of balances) balance[Symbol.dispose]();
    rmSync(scratch, { recursive: true, force: true });
  }
}

function balanceOf(index: number, sockets: Sockets, directory: string): MemberBalance {
  const clock = systemClock();
  const self = OVERLAYS[index] ?? '';
  const views = Array.from({ length: MEMBERS }, (_, other) => viewOf(other, index));
  const guests = [1, 2].map((job) => guestOf(`${self} ${job}`, self, directory, clock.now()));
  const cpuTimes = cpuTimeReader(clock);
  const balance = new MemberBalance({
    self,
    members: () => views,
    read: () => {
      const whole = cpuTimes();
      return { cpu: whole, memory: memoryState(), guests: readGuests(guests, clock, whole.waits) };
    },
    cpus: () => 1,
    speed: () => 10_000,
    knobs: () => OPEN_KNOBS,
    decay: () => DECAY,
    moves: () => 8,
    send: (to, bytes) => sockets.send(index, to, bytes),
    hosts: () => new Set(),
    homeOf: () => ({ giveAway: () => Promise.resolve({ outcome: 'stays', text: 'a bench' }) }) as unknown as HomeOps,
    firstVersion: 1,
    clock,
    random: Math.random,
    log: makeLog({ write: () => {}, wall: () => 0, level: 'error', readable: false }),
  });
  sockets.listen(index, (from, bytes) => balance.receive(from, bytes));
  return balance;
}

function viewOf(index: number, self: number): NodeView {
  return { ...memberEntry(index), state: 'alive', addresses: [], self: index === self, silentMs: 0 };
}

function guestOf(id: string, home: string, directory: string, since: number): Guest {
  const { dir, base } = path.parse(directory);
  const want = { memoryBytes: 0, imageBytes: 0, cpuFlags: [] };
  const record = { state: 'running', want };
  const cgroup = new GuestCgroup(dir, base);
  return { ref: { home, id, generation: 1 }, record, cgroup, since, promisedBytes: 0 } as unknown as Guest;
}

/** One socket per member. The source port identifies the sender, as the source address does in the overlay. */
class Sockets implements AsyncDisposable {
  heard = 0;
  readonly all: readonly Socket[];
  readonly #ports: readonly number[];

  private constructor(all: readonly Socket[]) {
    this.all = all;
    this.#ports = all.map((socket) => (socket.address() as AddressInfo).port);
  }

  static async open(): Promise<Sockets> {
    const all = Array.from({ length: MEMBERS }, () => createSocket('udp6'));
    for (const socket of all) {
      socket.bind(0, '::1');
      await once(socket, 'listening');
    }
    return new Sockets(all);
  }

  send(from: number, to: string, bytes: Buffer): void {
    this.all[from]?.send(bytes, this.#ports[OVERLAYS.indexOf(to)] ?? 0, '::1', () => {});
  }

  listen(index: number, receive: (from: string, bytes: Buffer) => void): void {
    this.all[index]?.on('message', (bytes, { port }) => {
      this.heard++;
      receive(OVERLAYS[this.#ports.indexOf(port)] ?? '', bytes);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map((socket) => new Promise<void>((done) => socket.close(done))));
  }
}
