// Steps or slews this machine's wall clock.
import { dlopen } from 'node:ffi';
import { PlumpError } from '../../common/base/errors.ts';

const CLOCK_REALTIME = 0;

const { functions: libc } = dlopen(null, {
  clock_settime: { arguments: ['i32', 'pointer'], return: 'i32' },
  adjtime: { arguments: ['pointer', 'pointer'], return: 'i32' },
});

/** Steps the clock (clock_settime(2)). @param wallMs milliseconds since 1970 */
export function setWallClock(wallMs: number): void {
  const ms = Math.round(wallMs);
  const time = new BigInt64Array([BigInt(Math.floor(ms / 1000)), BigInt((ms % 1000) * 1_000_000)]);
  if (libc.clock_settime(CLOCK_REALTIME, bytesOf(time)) !== 0) throw failure();
}

/** Adjusts the clock by `ms` gradually, at 0.5 ms per second, so that it never jumps (adjtime(3)). */
export function slewWallClock(ms: number): void {
  const seconds = Math.floor(ms / 1000);
  const time = new BigInt64Array([BigInt(seconds), BigInt(Math.round(ms * 1000) - seconds * 1_000_000)]);
  if (libc.adjtime(bytesOf(time), null) !== 0) throw failure();
}

function bytesOf(time: BigInt64Array): Uint8Array {
  return new Uint8Array(time.buffer);
}

function failure(): PlumpError {
  return new PlumpError('PLUMP_SYSTEM', "cannot set this machine's clock");
}
