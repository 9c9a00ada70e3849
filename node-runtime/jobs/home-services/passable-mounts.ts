// Selects the home's mounts that a user can reach. The user's job could not mount the others.
import { statSync } from 'node:fs';
import path from 'node:path';
import type { Clock } from '../../common/base/clock.ts';
import { isWithin } from '../../common/base/is-within.ts';
import { emptyMounts, parentOf, passableMounts } from '../job/core/home-mounts.ts';
import type { UnfollowedMount } from '../../common/model/job/guest-ops.ts';
import type { HomeMount, JobUser } from '../../common/model/job/job-spec.ts';
import { checkFileAccess } from '../../system/linux/files/access-check.ts';

/** Each check starts a process, so a result is kept for this long, unless a directory on the way changes. */
const CACHE_TTL_MS = 60_000;
/** The mode bits of a directory like /tmp, whose ctime changes all the time. */
const STICKY_AND_OPEN = 0o1777;
const MAX_ANSWERS = 256;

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

  /** @param unfollowed mounts that appear as empty directories in the result, like those that the user may not enter */
  of(
    user: JobUser,
    followed: readonly HomeMount[],
    unfollowed: readonly UnfollowedMount[] = [],
  ): Promise<readonly HomeMount[]> {
    const atMs = this.#clock.now();
    for (const [key, answer] of this.#answers) if (atMs - answer.atMs >= CACHE_TTL_MS) this.#answers.delete(key);
    const mounts = [...followed, ...emptyMounts(unfollowed)].toSorted((a, b) => (a.path < b.path ? -1 : 1));
    if (user.uid === 0 || mounts.length < 2) return Promise.resolve(followed);
    const key = JSON.stringify([user, mounts, permissionsAbove(mounts)]);
    const cached = this.#answers.get(key);
    if (cached !== undefined) return cached.passable;
    const passable = checkMounts(user, mounts);
    if (this.#answers.size >= MAX_ANSWERS) this.#answers.clear();
    this.#answers.set(key, { atMs, passable });
    passable.catch(() => this.#answers.delete(key));
    return passable;
  }
}

/** Describes the directories that decide the result. The ctime stands for their ACLs. */
function permissionsAbove(mounts: readonly HomeMount[]): string[] {
  const directories = new Set<string>();
  for (const mount of mounts)
    for (let at = checkedPath(mount); !directories.has(at); at = path.dirname(at)) directories.add(at);
  const mayHang = (at: string) => mounts.some((mount) => (mount.remote ?? mount.empty) && isWithin(at, mount.path));
  return [...directories]
    .filter((directory) => !mayHang(directory))
    .map((directory) => {
      try {
        const { mode, uid, gid, ctimeMs } = statSync(Buffer.from(directory, 'latin1'));
        return `${mode} ${uid} ${gid} ${(mode & STICKY_AND_OPEN) === STICKY_AND_OPEN ? '' : ctimeMs}`;
      } catch {
        return '';
      }
    });
}

/**
 * A file system that is not served may hang, so only its parent directory is checked. For the others the mount
 * point itself is checked, because on most PCs the EFI partition is closed to users.
 */
function checkedPath(mount: HomeMount): string {
  return mount.empty ? path.dirname(mount.path) : mount.path;
}

async function checkMounts(user: JobUser, mounts: readonly HomeMount[]): Promise<readonly HomeMount[]> {
  const paths = [...new Set(mounts.flatMap((mount) => [parentOf(mount.path), checkedPath(mount)]))];
  const wanted = paths.map((at) => ({ path: `${at}/.`, modes: '' }));
  const { answers } = await checkFileAccess({ user, root: '/' }, wanted);
  // ENOTDIR means that the mount is a single file.
  const closed = new Set(paths.filter((_, index) => ![undefined, 'ENOTDIR'].includes(answers[index]?.error)));
  return passableMounts(mounts, (at) => closed.has(at));
}
