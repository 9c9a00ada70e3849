import type { JobSpec } from '../../model/job-spec.ts';

type Limits = JobSpec['rlimits'];

/** RLIMIT_NOFILE, RLIMIT_NICE and RLIMIT_RTPRIO. */
const OPEN_FILES = 7;
const NICE = 13;
const REAL_TIME = 14;
/** The default of fs.nr_open, which nodes keep. They can neither start nor restore a job with a higher limit. */
const MAX_OPEN_FILES = 1_048_576n;
/** Nobody makes itself less nice than 0 (RLIMIT_NICE counts from 20 down). */
const MOST: Readonly<Record<number, bigint>> = { [OPEN_FILES]: MAX_OPEN_FILES, [NICE]: 20n, [REAL_TIME]: 0n };

/**
 * The limits of a job: those its caller wants, else her own, and no more than the kernel lets her have. No job comes before the
 * programs of the PC it is on: neither in real time, nor by a negative nice value that it gives itself. Pure.
 */
export function jobLimits(wanted: Limits, caller: Limits): Limits {
  return caller.map((own) => {
    const { resource, soft, hard } = wanted.find((limit) => limit.resource === own.resource) ?? own;
    const most = least(BigInt(own.hard), BigInt(hard), MOST[resource] ?? BigInt(hard));
    return { resource, soft: String(least(BigInt(soft), most)), hard: String(most) };
  });
}

/** Might a job with these limits run in real time? */
export function mayBeRealTime(limits: Limits): boolean {
  return limits.some(({ resource, hard }) => resource === REAL_TIME && hard !== '0');
}

function least(...values: readonly bigint[]): bigint {
  return values.reduce((a, b) => (b < a ? b : a));
}
