// Computes the resource limits (rlimits) of a job from those of its caller.
import type { JobSpec } from '../../../common/model/job/job-spec.ts';

type Limits = JobSpec['rlimits'];

/** RLIMIT_NOFILE, RLIMIT_NICE and RLIMIT_RTPRIO. */
const OPEN_FILES = 7;
const NICE = 13;
const REAL_TIME = 14;
/** The default of fs.nr_open, which nodes keep. They can neither start nor restore a job with a higher limit. */
const MAX_OPEN_FILES = 1_048_576n;
/** RLIMIT_NICE counts down from 20, so a limit of 20 forbids negative nice values. */
const MAX_LIMITS: Readonly<Record<number, bigint>> = { [OPEN_FILES]: MAX_OPEN_FILES, [NICE]: 20n, [REAL_TIME]: 0n };

/**
 * The requested limits, or else the caller's own, capped by the caller's hard limits. A job must not take priority over
 * its host's own programs, so it can neither use real-time scheduling nor give itself a negative nice value.
 */
export function jobLimits(wanted: Limits, caller: Limits): Limits {
  return caller.map((own) => {
    const { resource, soft, hard } = wanted.find((limit) => limit.resource === own.resource) ?? own;
    const maximum = min(BigInt(own.hard), BigInt(hard), MAX_LIMITS[resource] ?? BigInt(hard));
    return { resource, soft: String(min(BigInt(soft), maximum)), hard: String(maximum) };
  });
}

/** Whether these limits permit real-time scheduling. */
export function mayBeRealTime(limits: Limits): boolean {
  return limits.some(({ resource, hard }) => resource === REAL_TIME && hard !== '0');
}

function min(...values: readonly bigint[]): bigint {
  return values.reduce((a, b) => (b < a ? b : a));
}
