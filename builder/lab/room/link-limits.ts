// The rate and the delay of a machine's link, and their text form, such as `20mbit,3ms`.

import { PlumpError } from '#runtime/common/base/errors.ts';

export interface LinkLimits {
  /** The rate of each direction, or 0 for no limit. */
  readonly bitsPerSecond: number;
  /** The time that the link adds to a round trip. Each direction has half of it. */
  readonly roundTripMs: number;
}

const BITS_PER_UNIT: Readonly<Record<string, number>> = { kbit: 1e3, mbit: 1e6, gbit: 1e9 };
const BITS_PER_SECOND = { min: 1e4, max: 1e10 } as const;
const MAX_ROUND_TRIP_MS = 2000;

/**
 * Parses a rate, a round-trip time, or both with a comma between them. Returns undefined for `full`.
 * @throws PlumpError PLUMP_USAGE
 */
export function parseLinkLimits(text: string): LinkLimits | undefined {
  if (text === 'full') return undefined;
  const limits: { bitsPerSecond?: number; roundTripMs?: number } = {};
  for (const part of text.split(',')) {
    const [, number, unit] = /^(\d+(?:\.\d+)?)([kmg]bit|ms)$/.exec(part.toLowerCase()) ?? [];
    if (unit === undefined) throw invalid(text, `'${part}' is neither a rate nor a time`);
    const bits = BITS_PER_UNIT[unit];
    const field = bits === undefined ? 'roundTripMs' : 'bitsPerSecond';
    if (field in limits) throw invalid(text, `it has two ${bits === undefined ? 'times' : 'rates'}`);
    limits[field] = bits === undefined ? Number(number) : Math.round(Number(number) * bits);
  }
  const { bitsPerSecond, roundTripMs = 0 } = limits;
  if (bitsPerSecond !== undefined && (bitsPerSecond < BITS_PER_SECOND.min || bitsPerSecond > BITS_PER_SECOND.max))
    throw invalid(text, 'the rate must be from 10kbit to 10gbit');
  if (roundTripMs > MAX_ROUND_TRIP_MS) throw invalid(text, `the time must be at most ${MAX_ROUND_TRIP_MS}ms`);
  return { bitsPerSecond: bitsPerSecond ?? 0, roundTripMs };
}

function invalid(text: string, reason: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `'${text}' is not a valid limit for a link: ${reason}`, {
    hint: 'give a rate in kbit, mbit or gbit, a round-trip time in ms, or both, as in 20mbit,3ms; full removes them',
  });
}
