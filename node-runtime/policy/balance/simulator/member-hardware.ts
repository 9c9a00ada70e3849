// Converts the hardware in a scenario file into what such a member would measure and announce.
import { coreLayout, type CoreKind, measuredSpeed, REFERENCE } from '../core/speed/calibration.ts';
import { type CoreRates, type Rates, STANDARD_SPEED } from '../../../common/model/cpu/speed.ts';
import type { MemberGroup } from './scenario.ts';

export interface Hardware {
  readonly cpus: number;
  /** The speed of a CPU of a performance core while all CPUs of that core are busy. */
  readonly speed: number;
  /** All physical cores, and the speed of a job that has a performance core to itself. */
  readonly cores?: number | undefined;
  readonly coreSpeed?: number | undefined;
  /** The efficiency cores among them, which have one CPU each. */
  readonly slowCores?: number | undefined;
  readonly slowSpeed?: number | undefined;
}

/** The default speeds, as multiples of `speed` and of `coreSpeed`. */
const TYPICAL_ALONE = 1.6;
const TYPICAL_SLOW = 0.6;

/** Returns the invalid field and its fault, or undefined if the hardware is possible. */
export function hardwareFault(hardware: Hardware): readonly [keyof Hardware, string] | undefined {
  const { cpus, speed, cores = cpus, slowCores = 0, coreSpeed } = hardware;
  if (cores > cpus) return ['cores', `${cores} cores need at least as many CPUs, not ${cpus}`];
  if (slowCores >= cores) return ['slowCores', `at least one of the ${cores} cores must be a performance core`];
  const threads = threadsOf(hardware);
  if (!Number.isInteger(threads))
    return ['cores', `${cpus - slowCores} CPUs cannot be divided among ${cores - slowCores} performance cores`];
  if (coreSpeed !== undefined && (coreSpeed < speed || coreSpeed > threads * speed))
    return ['coreSpeed', `it must be from ${speed} to ${threads * speed} with ${threads} CPUs per core`];
  return undefined;
}

export function cpusOf(hardware: Hardware): Pick<MemberGroup, 'cpus' | 'speed' | 'layout'> {
  const { cpus, speed, slowCores = 0 } = hardware;
  const threads = threadsOf(hardware);
  const { coreSpeed = threads > 1 ? TYPICAL_ALONE * speed : speed, slowSpeed = TYPICAL_SLOW * coreSpeed } = hardware;
  if (threads === 1 && slowCores === 0) return { cpus, speed };
  const kinds: CoreKind[] = [{ cpus: Array.from({ length: threads }, (_, cpu) => cpu), count: cpus - slowCores }];
  const rates: CoreRates[] = [{ alone: ratesAt(coreSpeed), shared: ratesAt(speed) }, { alone: ratesAt(slowSpeed) }];
  if (slowCores > 0) kinds.push({ cpus: [threads], count: slowCores });
  return { cpus, speed: measuredSpeed(kinds, rates).speed, layout: coreLayout(kinds, rates) };
}

function threadsOf({ cpus, cores = cpus, slowCores = 0 }: Hardware): number {
  return (cpus - slowCores) / (cores - slowCores);
}

function ratesAt(speed: number): Rates {
  return { integer: (REFERENCE.integer * speed) / STANDARD_SPEED, float: (REFERENCE.float * speed) / STANDARD_SPEED };
}
