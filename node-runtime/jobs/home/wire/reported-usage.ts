// Decodes what a deputy passes on from its job's shim when a program has ended.
import type { NextCommand } from '../core/start/new-job.ts';
import { number, optional, type Records } from './records.ts';

/** The figures come from the host. Absurd ones are dropped, so that the status still counts. */
export function usageOf(records: Records): Pick<NextCommand, 'usage'> {
  const [, cpuMs, residentKB] = /^(\d{1,13}) (\d{1,11})$/.exec(optional(records, 'usage') ?? '') ?? [];
  return cpuMs === undefined ? {} : { usage: { cpuMs: Number(cpuMs), residentBytes: 1024 * Number(residentKB) } };
}

export function reuseOf(records: Records): { isReusable?: true; next?: NextCommand } {
  const next = number(records, 'next', 1, 2 ** 31);
  const lastPid = number(records, 'lastpid', 1, Number.MAX_SAFE_INTEGER) ?? 0;
  return {
    ...(records.has('reusable') && { isReusable: true }),
    ...(next !== undefined && { next: { number: next, lastPid, ...usageOf(records) } }),
  };
}
