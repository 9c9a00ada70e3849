// The CPU-bound awk loop of `plumpos prove`, its expected result and its calibration.

/** A loop computes the sequence s = (s * FACTOR + STEP) mod MODULUS. */
const FACTOR = 16_807;
const STEP = 1;
const MODULUS = 65_521;

/** A trial of this many seconds is long enough for the program's startup time not to matter. */
const TRIAL_S = 2;
/**
 * The last trial takes this fraction of a loop if that is longer, because a VM's speed varies from second to second.
 */
const TRIAL_FRACTION = 1 / 10;
const FIRST_ROUNDS = 50_000;

/**
 * Returns the command line of an awk loop like that of the 2003 article. It prints a number that depends on every
 * round, so a loop whose state was corrupted prints a wrong one.
 * @param name appears among the arguments, to identify the loop in the job list.
 */
export function loopCommand(rounds: number, name: string): readonly string[] {
  const round = `s = (s * ${FACTOR} + ${STEP}) % ${MODULUS}`;
  return ['awk', '-v', `loop=${name}`, `BEGIN { for (i = 0; i < ${rounds}; i++) ${round}; print s }`];
}

/** Computes a loop's output in logarithmic time, by composing the affine map through repeated squaring. */
export function loopResult(rounds: number): number {
  let [factor, step] = [FACTOR, STEP];
  let result = 0;
  for (let left = rounds; left > 0; left = Math.floor(left / 2)) {
    if (left % 2 === 1) result = (result * factor + step) % MODULUS;
    [factor, step] = [(factor * factor) % MODULUS, (factor * step + step) % MODULUS];
  }
  return result;
}

/**
 * Calibrates the number of rounds that take `seconds` on this machine.
 * @param time runs a loop and returns its duration in seconds.
 */
export async function roundsFor(seconds: number, time: (rounds: number) => Promise<number>): Promise<number> {
  const enough = Math.min(TRIAL_S, seconds / 4);
  let rounds = FIRST_ROUNDS;
  let took = await time(rounds);
  while (took < enough) took = await time((rounds *= 4));
  const roundsIn = (wanted: number) => Math.max(1, Math.round((rounds / took) * wanted));
  if (2 * took < TRIAL_FRACTION * seconds) took = await time((rounds = roundsIn(TRIAL_FRACTION * seconds)));
  return roundsIn(seconds);
}
