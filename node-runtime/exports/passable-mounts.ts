// Selects the home's mounts that a user can reach. The user's job could not mount the others.
import path from 'node:path';
import type { Clock } from '../base/clock.ts';
import { emptyMounts, passableMounts } from '../job/core/home-mounts.ts';
import type { UnfollowedMount } from '../model/guest-ops.ts';
import type { HomeMount, JobUser } from '../model/job-spec.ts';
import { checkFileAccess } from '../linux/access-check.ts';

/** Each check starts a process, so results are cached for a user who starts hundreds of jobs at once. */
const CACHE_TTL_MS = 1000;

interface Answer {
  readonly atMs: number;
  readonly passable: Promise<readonly HomeMount[]>;
}

export class PassableMounts {
  readonly #clock: Clock;
  readonly #answers = new Map<string, Answer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param unfollowed mounts that appear as empty directories in the result */
  of(
    user: JobUser,
    followed: readonly HomeMount[],
    unfollowed: readonly UnfollowedMount[] = [],
  ): Promise<readonly HomeMount[]> {
    const atMs = this.#clock.now();
    for (const [key, answer] of this.#answers) if (atMs - answer.atMs >= CACHE_TTL_MS) this.#answers.delete(key);
    const mounts = [...followed, ...emptyMounts(unfollowed)];
    if (user.uid === 0 || mounts.length < 2) return Promise.resolve(followed);
    const key = JSON.stringify([user, mounts]);
    const cached = this.#answers.get(key);
    if (cached !== undefined) return cached.passable;
    const passable = checkMounts(user, mounts);
    this.#answers.set(key, { atMs, passable });
    passable.catch(() => this.#answers.delete(key));
    return passable;
  }
}

async function checkMounts(user: JobUser, mounts: readonly HomeMount[]): Promise<readonly HomeMount[]> {
  // An unexported file system may hang, so only its parent directory is checked. For the others the mount point itself
  // is checked, because on most PCs the EFI partition is closed to users. ENOTDIR means that the mount is a single file.
  const wanted = mounts.map((mount) => ({
    path: `${mount.empty ? path.dirname(mount.path) : mount.path}/.`,
    modes: '',
  }));
  const { answers } = await checkFileAccess({ user, root: '/' }, wanted);
  return passableMounts(mounts, (index) => ![undefined, 'ENOTDIR'].includes(answers[index]?.error));
}
