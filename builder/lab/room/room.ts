// A lab: nodes and heads on an isolated network with its own DHCP server.

import pLimit, { type LimitFunction } from 'p-limit';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Pc } from '../types.ts';
import { waitForHead, joinHead } from './head-join.ts';
import type { LinkLimits } from './link-limits.ts';
import { Machine } from './machine.ts';
import type { Addition, LabOptions, LabPlatform } from './platform.ts';
import { checkNumber, type Seat, seat } from './seats.ts';

/** Disposing a lab kills all its machines immediately. */
export class Lab implements AsyncDisposable {
  readonly #options: LabOptions;
  readonly #platform: LabPlatform;
  readonly #machines = new Map<string, Machine>();
  readonly #limitStarts: LimitFunction;
  readonly #stop = new AbortController();
  /** The machine of the DHCP server. Resolves once the server listens. */
  readonly infra: Promise<Pc>;
  /** Whether the frames between some machines are dropped. */
  hasCutPairs = false;

  /** Creates a lab without machines. It takes over the platform. */
  constructor(options: LabOptions, platform: LabPlatform) {
    this.#options = options;
    this.#platform = platform;
    this.#limitStarts = pLimit(platform.maxConcurrentStarts);
    this.infra = this.#limitStarts(() => platform.server);
    this.infra.catch(() => {});
  }

  /** All machines, including those that are off. */
  get machines(): readonly Machine[] {
    return [...this.#machines.values()];
  }

  /** @throws PlumpError PLUMP_USAGE if no machine has that name. */
  machine(name: string): Machine {
    const found = this.#machines.get(name);
    if (found) return found;
    throw new PlumpError('PLUMP_USAGE', `there is no machine '${name}' in the lab`, {
      hint: `machines: ${[...this.#machines.keys()].join(', ') || 'none yet'}`,
    });
  }

  /** Adds machines and waits until all of them are up. */
  async add(addition: Addition): Promise<readonly Machine[]> {
    const seats = [...this.#freeSeats('head', addition.heads), ...this.#freeSeats('node', addition.nodes)];
    this.#platform.check(seats, addition);
    const added: Machine[] = [];
    for (const slot of seats) added.push(await this.#createMachine(slot, addition));
    await this.start(added);
    return added;
  }

  /** Powers machines on and waits until they are up. Rejects on the first failure. */
  async start(machines: readonly Machine[]): Promise<void> {
    const { supplies } = this.#options;
    const signal = AbortSignal.any([this.#stop.signal, supplies.signal]);
    const starting = machines.map((machine) =>
      this.#limitStarts(async () => {
        signal.throwIfAborted();
        await machine.start(signal);
        supplies.notice(`${machine.name} is up after ${machine.upAfter} s`);
      }),
    );
    await Promise.all([this.infra, ...starting]);
  }

  /** Disconnects a machine. With `carrier` its NICs lose their link; otherwise the switch silently drops its frames. */
  async cut(machine: Machine, carrier: boolean): Promise<void> {
    if (carrier) machine.requirePower();
    await this.#platform.cut(machine, carrier);
    machine.fault = carrier ? 'unplugged' : 'cut';
  }

  /** Drops all frames between the two groups of machines. */
  async cutBetween(first: readonly Machine[], second: readonly Machine[]): Promise<void> {
    const seats = (machines: readonly Machine[]) => machines.map((machine) => machine.seat);
    await this.#platform.cutBetween(seats(first), seats(second));
    this.hasCutPairs = true;
  }

  /** Undoes every cut. */
  async mend(): Promise<void> {
    await this.#platform.mend(this.machines);
    this.hasCutPairs = false;
    for (const machine of this.machines) machine.fault = undefined;
  }

  /** Replaces the limits of a machine's links. They outlast cuts and restarts. */
  async limitLink(machine: Machine, limits: LinkLimits | undefined): Promise<void> {
    await this.#platform.limitLink(machine, limits);
    machine.link = limits;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort(new PlumpError('PLUMP_STOPPED', 'the lab is stopping'));
    await using _platform = this.#platform;
    await Promise.all(this.machines.map((machine) => machine.kill()));
  }

  #freeSeats(kind: Seat['kind'], count: number): Seat[] {
    const taken = this.machines.filter((machine) => machine.seat.kind === kind).length;
    checkNumber(kind, taken + count);
    return Array.from({ length: count }, (_, i) => seat(kind, taken + i + 1, this.#options.wiring));
  }

  async #createMachine(slot: Seat, addition: Addition): Promise<Machine> {
    const { append = '', noJoin = false, netboot } = addition;
    const isHead = slot.kind === 'head';
    const lacksKey = Boolean(netboot) || /\bplumpos\.join=(\s|$)/.test(append);
    const machine = new Machine({
      seat: slot,
      speed: this.#options.speed(slot.name) ?? 1,
      stranger: lacksKey || /\bplumpos\.join=/.test(append),
      powerOn: await this.#platform.install(slot, addition),
      arrive: async (pc, watch, signal) => {
        if (isHead && noJoin) return await waitForHead(pc, signal);
        if (isHead) await joinHead(pc, this.#options.image, signal);
        await watch.until(lacksKey && !isHead ? 'ready' : 'joined', signal);
      },
    });
    this.#machines.set(slot.name, machine);
    return machine;
  }
}
