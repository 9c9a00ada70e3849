// Parses the argument of `plumpos ctl setspeed`.
import { PlumpError } from '../../../common/base/errors.ts';
import { MIN_SPEED, MAX_SPEED } from '../../../common/model/cpu/speed.ts';

/** @throws PlumpError PLUMP_USAGE */
export function speedOf(arg: string | undefined): number {
  const speed = Number(arg);
  if (arg !== undefined && /^\d{1,6}$/.test(arg) && speed >= MIN_SPEED && speed <= MAX_SPEED) return speed;
  const what = arg === undefined ? 'a speed is needed' : `'${arg}' is not a valid speed`;
  throw new PlumpError('PLUMP_USAGE', `plumpos ctl setspeed: ${what}`, {
    hint: `a whole number from ${MIN_SPEED} to ${MAX_SPEED}; 10000 is the reference CPU`,
  });
}
