// Reads which of this machine's mounts its jobs get, without accessing one that could hang.
import { existsSync } from 'node:fs';
import { textOf } from '../../../common/base/byte-text.ts';
import { chooseMounts, isServed, mountOf, touchedMounts } from '../../job/core/home-mounts.ts';
import { checkFileAccess, REAL_PATH } from '../../../system/linux/files/access-check.ts';
import { type MountEntry, readMounts, withoutJobMounts } from '../../../system/linux/files/mount-table.ts';
import type { ChosenMounts, MountFate } from '../../../common/model/job/guest-ops.ts';
import type { HomeMount, JobUser } from '../../../common/model/job/job-spec.ts';

/** The checkpoints of earlier releases have this directory as a mount, even where home has none there. */
const FORMER_MOUNT = '/usr';

/** Each start needs the choice twice, and it changes only with the mounts. */
let last: { readonly mounts: readonly MountEntry[]; readonly chosen: ChosenMounts } | undefined;

/** @param wanted paths whose mounts are served even if they are `remote` */
export function readHomeMounts(wanted: readonly string[] = []): ChosenMounts {
  const mounts = withoutJobMounts(readMounts());
  if (wanted.length > 0) return chooseMounts(mounts, wanted);
  const isSame = last?.mounts.length === mounts.length && last.mounts.every((mount, at) => mount === mounts[at]);
  if (last === undefined || !isSame) last = { mounts, chosen: chooseMounts(mounts, wanted) };
  return last.chosen;
}

/** The current mounts for a job that has had these. One that an automounter has released is mounted again. */
export async function readMountsAgain(user: JobUser, earlier: readonly HomeMount[]): Promise<ChosenMounts> {
  const wanted = earlier.flatMap(({ path, remote, empty }) => (remote && !empty ? path : []));
  const before = readHomeMounts(wanted);
  const missing = wanted.filter((path) => mountOf(before.followed, path)?.path !== path);
  const { followed, unfollowed } =
    missing.length === 0 ? before : readHomeMounts([...wanted, ...(await enter(user, missing))]);
  const former = earlier.filter(({ path }) => path === FORMER_MOUNT && mountOf(followed, path)?.path === '/');
  return { followed: [...followed, ...former], unfollowed };
}

/** Enters the directories as the user, which makes an automounter mount them. Returns their real paths. */
export async function enter(user: JobUser, directories: readonly string[]): Promise<string[]> {
  const wanted = directories.map((path) => ({ path, modes: REAL_PATH }));
  const { answers } = await checkFileAccess({ user, root: '/' }, wanted);
  return answers.flatMap(({ realPath }) => realPath ?? []);
}

/**
 * Tells what has become of a mount that a job had when it started.
 * @param passable what the user gets of the followed mounts
 */
export function fateOf(
  { followed, unfollowed }: ChosenMounts,
  passable: readonly HomeMount[],
  path: string,
): MountFate {
  const own = passable.find((mount) => mount.path === path);
  if (own !== undefined) return isServed(own) ? 'served' : 'folder';
  if (followed.some((mount) => mount.path === path)) return 'nothing';
  const mayHang = touchedMounts(unfollowed, [path]).length > 0 || mountOf(followed, path)?.remote === true;
  return mayHang || existsSync(textOf(path)) ? 'folder' : 'nothing';
}
