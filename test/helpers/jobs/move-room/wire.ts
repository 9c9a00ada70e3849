// The simulated network of a MoveRoom: latency, timeouts, and lost, late or duplicated messages.
import type { Clock } from '#runtime/common/base/clock.ts';
import { sleep } from '#runtime/common/base/clock.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { HomeOps, HostOps } from '#runtime/common/model/job/guest-ops.ts';
import { type MemoryHost, NEVER } from './memory-host.ts';

export type MessageFault = 'lost' | 'answer lost' | 'late' | 'sent twice';

export interface WireWorld {
  readonly clock: Clock;
  /** Whether home can currently reach this member's agent. */
  reaches(host: MemoryHost): boolean;
  /** Called at each stage of each request. These are the points at which faults are injected. */
  point(label: string): void;
  /** Returns and clears the fault for the current message. */
  takeFault(): MessageFault | undefined;
}

const LATENCY_MS = 1;
/** The connect timeout. */
const CONNECT_MS = 5000;
/** The idle timeout of an established connection. */
const SILENT_MS = 10_000;
/** A late message arrives long after its sender has timed out. */
const LATE_MS = 30_000;

/** A host's operations as home calls them over the network. */
export function overWire(world: WireWorld, host: MemoryHost, hostOps: () => HostOps): HostOps {
  const call = async (operation: string, run: (ops: HostOps) => Promise<unknown>): Promise<unknown> => {
    const { clock } = world;
    world.point(`${operation} is asked`);
    const fault = world.takeFault();
    if (fault === 'late') void sleep(clock, LATE_MS).then(() => world.reaches(host) && run(hostOps()).catch(() => {}));
    await sleep(clock, LATENCY_MS);
    if (fault === 'sent twice' && world.reaches(host)) void run(hostOps()).catch(() => {});
    if (fault === 'lost' || fault === 'late' || !world.reaches(host)) return unreachable(clock, CONNECT_MS);
    const outcome = await watched(world, host, operation, run(hostOps()));
    world.point(`${operation} is answered`);
    await sleep(clock, LATENCY_MS);
    if (fault === 'answer lost' || !world.reaches(host)) return unreachable(clock, SILENT_MS);
    if ('error' in outcome) throw outcome.error;
    return outcome.value;
  };
  return new Proxy({} as HostOps, {
    get:
      (_target, operation: keyof HostOps) =>
      (...args: never[]) =>
        call(operation, (ops) => (ops[operation] as (...all: never[]) => Promise<unknown>)(...args)),
  });
}

/** Home as its own host. There are no messages, but faults can be injected at the same points. */
export function atHome(world: WireWorld, hostOps: HostOps, alive: () => boolean): HostOps {
  return new Proxy(hostOps, {
    get: (target, operation: keyof HostOps) => {
      return async (...args: never[]): Promise<unknown> => {
        world.point(`${operation} is asked`);
        world.takeFault();
        if (!alive()) return NEVER;
        const value = await (target[operation] as (...all: never[]) => Promise<unknown>)(...args);
        world.point(`${operation} is answered`);
        return value;
      };
    },
  });
}

/** Home's operations as a host calls them over the network. */
export function homeOverWire(reaches: () => boolean, home: () => HomeOps): HomeOps {
  const tell = async <T>(work: (ops: HomeOps) => Promise<T>): Promise<T> => {
    if (!reaches()) throw new PlumpError('PLUMP_UNREACHABLE', 'home does not answer');
    return await work(home());
  };
  return {
    exited: (ref, exit) => tell((ops) => ops.exited(ref, exit)),
    takeAway: (ref) => tell((ops) => ops.takeAway(ref)),
    findRoom: (ref, bytes) => tell((ops) => ops.findRoom(ref, bytes)),
    giveAway: (ref, place) => tell((ops) => ops.giveAway(ref, place)),
  };
}

type Outcome = { readonly value: unknown } | { readonly error: unknown };

/** Waits for the host's operation, and fails if its agent is killed or becomes unreachable. */
async function watched(world: WireWorld, host: MemoryHost, what: string, work: Promise<unknown>): Promise<Outcome> {
  const { epoch } = host;
  let outcome: Outcome | undefined;
  work.then(
    (value) => (outcome = { value }),
    (error: unknown) => (outcome = { error }),
  );
  await sleep(world.clock, 50);
  world.point(`${what} is under way`);
  for (let silent = 0; outcome === undefined; await sleep(world.clock, 50)) {
    if (host.epoch !== epoch) return unreachable(world.clock, world.reaches(host) ? 0 : SILENT_MS);
    silent = world.reaches(host) ? 0 : silent + 50;
    if (silent >= SILENT_MS) return unreachable(world.clock, 0);
  }
  return host.epoch === epoch ? outcome : unreachable(world.clock, SILENT_MS);
}

/** The timeout of a stalled image transfer. */
const STALLED_MS = 20_000;

/** Runs a transfer between two members. It fails if the target's agent is killed or the link is down for too long. */
export async function transfer(
  link: { readonly clock: Clock; readonly reaches: () => boolean },
  host: MemoryHost,
  run: () => Promise<void>,
): Promise<void> {
  const { epoch } = host;
  let outcome: Outcome | undefined;
  for (let silent = 0, begun = false; outcome === undefined || !link.reaches(); await sleep(link.clock, 50)) {
    silent = link.reaches() ? 0 : silent + 50;
    if (host.epoch !== epoch || silent >= STALLED_MS) throw new PlumpError('PLUMP_TOOL', 'the target does not answer');
    if (begun || silent > 0) continue;
    begun = true;
    run().then(
      () => (outcome = { value: undefined }),
      (error: unknown) => (outcome = { error }),
    );
  }
  if ('error' in outcome) throw outcome.error;
}

async function unreachable(clock: Clock, ms: number): Promise<never> {
  await sleep(clock, ms);
  throw new PlumpError('PLUMP_UNREACHABLE', 'no answer');
}

/** Wraps an agent's dependencies. After the agent is killed, its calls have no effect and never return. */
export function killable<T extends object>(parts: T, alive: () => boolean): T {
  return new Proxy(parts, {
    get: (target, name) => {
      const part: unknown = Reflect.get(target, name);
      if (typeof part !== 'function') return part;
      return (...args: unknown[]): unknown => {
        if (!alive()) return NEVER;
        const value: unknown = Reflect.apply(part, target, args);
        if (!(value instanceof Promise)) return value;
        return value.then(
          (result: unknown) => (alive() ? result : NEVER),
          (error: unknown) => (alive() ? Promise.reject(error as Error) : NEVER),
        );
      };
    },
  });
}

/** Wraps an object so that each method in `failing` fails once. */
export function failsOnce<T extends object>(parts: T, failing: string[]): T {
  return new Proxy(parts, {
    get: (target, name) => {
      const at = failing.indexOf(String(name));
      if (at < 0) return (Reflect.get(target, name) as (...args: never[]) => unknown).bind(target);
      failing.splice(at, 1);
      return () => Promise.reject(new PlumpError('PLUMP_TOOL', `${String(name)} fails`));
    },
  });
}
