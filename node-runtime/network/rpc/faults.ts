// Fault injection around the calls between members. It is compiled only into the agents that tests build.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '../../common/base/errors.ts';
import { seededRandom } from '../../common/base/seeded-random.ts';

/** True in test bundles (test/helpers/lab/agents.ts). The builder defines it as false, which removes this code. */
declare const PLUMPOS_FAULTS: boolean;

/** A test bundle with a seed delays the calls between members. */
declare const PLUMPOS_DELAY_SEED: number | undefined;

const MAX_DELAY_MS = 300;
/** Each line has the form `SIDE.OPERATION[.done] ACTION [LABEL]` and triggers once. Labels tell equal lines apart. */
const FILE = '/run/plumpos/fault';
const POLL_INTERVAL_MS = 50;

/**
 * Wraps operations so that tests can inject a fault before or after each one.
 * @param side `home` is the caller. `host` is the receiver before its request guard, so a call held there simulates a
 * late message. `guests` is behind the guard, where a call may fail but must not be held, because it would then run
 * after its migration has ended.
 */
export function withFaults<T extends object>(side: 'home' | 'host' | 'guests', operations: T): T {
  return typeof PLUMPOS_FAULTS !== 'undefined' && PLUMPOS_FAULTS ? faulty(side, operations) : operations;
}

type Delayed = (call: () => Promise<unknown>) => Promise<unknown>;
let random: (() => number) | undefined;

/** Returns what runs the calls of one connection. With a seed, it delays each call and each answer. */
export function connectionDelays(): Delayed {
  if (typeof PLUMPOS_DELAY_SEED === 'undefined') return (call) => call();
  const next = (random ??= seededRandom(PLUMPOS_DELAY_SEED));
  let arrived: Promise<unknown> = Promise.resolve();
  return async (call) => {
    // TCP keeps the calls in order.
    await (arrived = Promise.all([arrived, wait(next() * MAX_DELAY_MS)]).then(() => {}));
    return await call().finally(() => wait(next() * MAX_DELAY_MS));
  };
}

function faulty<T extends object>(side: string, operations: T): T {
  return new Proxy(operations, {
    get(target, key) {
      const operation: unknown = Reflect.get(target, key);
      if (typeof operation !== 'function') return operation;
      return async (...args: unknown[]): Promise<unknown> => {
        await trigger(`${side}.${String(key)}`);
        const value: unknown = await operation.apply(target, args);
        await trigger(`${side}.${String(key)}.done`);
        return value;
      };
    },
  });
}

async function trigger(point: string): Promise<void> {
  const lines = pendingFaults();
  const line = lines.find((candidate) => candidate.startsWith(`${point} `));
  if (line === undefined) return;
  const [, action] = line.split(' ');
  writeFileSync(FILE, lines.filter((candidate) => candidate !== line).join('\n'));
  appendFileSync(`${FILE}.done`, `${point}\n`);
  await ACTIONS[action as keyof typeof ACTIONS]();
}

function pendingFaults(): readonly string[] {
  try {
    return readFileSync(FILE, 'utf8').trim().split('\n');
  } catch {
    return [];
  }
}

const ACTIONS = {
  /** Kills the agent. */
  kill: () => process.kill(process.pid, 'SIGKILL'),
  /** Blocks the call until the file `fault.go` exists, so that the test can act in the meantime. */
  hold: async () => {
    while (!existsSync(`${FILE}.go`)) await wait(POLL_INTERVAL_MS);
  },
  /** Makes the call fail with an error. */
  fail: () => {
    throw new PlumpError('PLUMP_REFUSED', 'a test wants this to fail');
  },
} as const;
