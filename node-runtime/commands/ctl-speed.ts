// Parses the argument of `plumpos ctl setspeed`.
import { PlumpError } from '../base/errors.ts';
import { MIN_SPEED, MAX_SPEED } from '../model/speed.ts';

/** @throws PlumpError PLUMP_USAGE */
export function speedOf(word: string | undefined): number {
  const speed = Number(word);
  if (word !== undefined && /^\d{1,6}$/.test(word) && speed >= MIN_SPEED && speed <= MAX_SPEED) return speed;
  const what = word === undefined ? 'a speed is needed' : `'${word}' is not a valid speed`;
  throw new PlumpError('PLUMP_USAGE', `plumpos ctl setspeed: ${what}`, {
    hint: `a whole number from ${MIN_SPEED} to ${MAX_SPEED}; 10000 is the reference CPU`,
  });
}
