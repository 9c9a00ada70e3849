import path from 'node:path';
import type { Clock } from '../base/clock.ts';
import { emptyMounts, passableMounts } from '../job/core/home-mounts.ts';
import type { UnfollowedMount } from '../model/guest-ops.ts';
import type { HomeMount, JobUser } from '../model/job-spec.ts';
import { askForFiles } from '../linux/access-check.ts';

/** So long an answer holds: who starts hundreds of programs would ask hundreds of times, each time with a process. */
const HOLDS_MS = 1000;

interface Answer {
  readonly atMs: number;
  readonly passable: Promise<readonly HomeMount[]>;
}

/** Home's mounts without those that a user may not go to: her own job could not mount them. */
export class PassableMounts {
  readonly #clock: Clock;
  readonly #answers = new Map<string, Answer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param unfollowed stand as empty folders in the answer */
  of(
    user: JobUser,
    followed: readonly HomeMount[],
    unfollowed: readonly UnfollowedMount[] = [],
  ): Promise<readonly HomeMount[]> {
    const atMs = this.#clock.now();
    for (const [key, answer] of this.#answers) if (atMs - answer.atMs >= HOLDS_MS) this.#answers.delete(key);
    const mounts = [...followed, ...emptyMounts(unfollowed)];
    if (user.uid === 0 || mounts.length < 2) return Promise.resolve(followed);
    const key = JSON.stringify([user, mounts]);
    const known = this.#answers.get(key);
    if (known !== undefined) return known.passable;
    const passable = ask(user, mounts);
    this.#answers.set(key, { atMs, passable });
    passable.catch(() => this.#answers.delete(key));
    return passable;
  }
}

async function ask(user: JobUser, mounts: readonly HomeMount[]): Promise<readonly HomeMount[]> {
  // What is mounted at an empty one may be silent: only the way there is asked for. The EFI partition of most PCs is closed itself;
  // some mounts are single files.
  const wanted = mounts.map((one) => ({ path: `${one.empty ? path.dirname(one.path) : one.path}/.`, modes: '' }));
  const { answers } = await askForFiles({ user, root: '/' }, wanted);
  return passableMounts(mounts, (index) => ![undefined, 'ENOTDIR'].includes(answers[index]?.error));
}
