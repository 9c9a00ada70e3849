// The rule of --halt, which ends a batch after a number of failed, successful or finished jobs.
import { PlumpError } from '../../../common/base/errors.ts';

export interface HaltRule {
  /** `now` terminates the submitted jobs, and `soon` lets them finish. */
  readonly when: 'now' | 'soon';
  readonly counts: 'fail' | 'success' | 'done';
  /** Returns the number of such jobs that ends a batch of `total` jobs, which may not be known yet. */
  limit(total: number | undefined): number;
}

/** The older forms that GNU parallel still accepts. */
const NUMBERED = new Map([
  ['0', 'never'],
  ['1', 'soon,fail=1'],
  ['2', 'now,fail=1'],
]);

/** Returns undefined for `never`. @throws PlumpError PLUMP_USAGE */
export function parseHalt(text: string): HaltRule | undefined {
  const rule = NUMBERED.get(text) ?? text;
  if (rule === 'never') return undefined;
  const [, when, counts, digits, percent] = /^(now|soon),(fail|success|done)=([1-9]\d*)(%)?$/.exec(rule) ?? [];
  if (digits === undefined)
    throw new PlumpError('PLUMP_USAGE', `--halt takes now|soon,fail|success|done=N[%], as now,fail=1, not '${text}'`);
  const number = Number(digits);
  return {
    when: when as HaltRule['when'],
    counts: counts as HaltRule['counts'],
    limit: (total = Number.POSITIVE_INFINITY) => (percent === undefined ? number : Math.ceil((total * number) / 100)),
  };
}
