import type { JobUser } from '../../model/job-spec.ts';

/** Rights an image would give a thread. */
interface Rights {
  readonly uids: readonly number[];
  readonly gids: readonly number[];
  readonly groups: readonly number[];
  readonly capable: boolean;
}

/** A mount an image would make. */
interface Mount {
  readonly kind: number;
  readonly path: string;
  readonly key: string | undefined;
}

/** CRIU's numbers: proc, sysfs, tmpfs, devpts; others it may only be handed. */
const OWN_KINDS = new Set([1, 2, 5, 6]);

/**
 * What is wrong with images before CRIU, which is root, sees them; empty: nothing. Pure.
 * @param handed the names of mounts that are handed in, by their paths: any other name may mean a disk of this machine to CRIU
 */
export function checkImages(
  rights: readonly Rights[],
  mounts: readonly Mount[],
  user: JobUser,
  paths: readonly string[],
  handed: ReadonlyMap<string, string>,
): string[] {
  const ids = new Set([user.gid, ...user.groups]);
  const isHers = ({ uids, gids, groups }: Rights) =>
    uids.every((id) => id === user.uid) && [...gids, ...groups].every((id) => ids.has(id));
  const isForeign = ({ kind, key, path }: Mount) =>
    handed.has(path) ? key !== handed.get(path) : key !== undefined || (path !== '/' && !OWN_KINDS.has(kind));
  const foreign = mounts.filter(isForeign);
  return [
    ...(rights.length > 0 ? [] : ['they contain no task']),
    ...(rights.every(isHers) ? [] : ['a task belongs to another user']),
    ...(rights.some(({ capable }) => capable) ? ['a task has capabilities'] : []),
    ...mounts.filter(({ path }) => !paths.includes(path)).map(({ path }) => `${path} is not a mount of the job`),
    ...foreign.map(({ path, kind }) => `${path} has an unexpected source or type (CRIU fstype ${kind})`),
  ];
}

/**
 * Every task is in the namespaces of the job, all in the same, and in none of the host's: what CRIU makes for a restore it makes there,
 * as root. Pure.
 * @param roots of who dumped, @param tasks of the job's; numbers of the pid, network, ipc, uts and mount namespaces
 */
export function checkNamespaces(
  roots: readonly (readonly number[])[],
  tasks: readonly (readonly number[])[],
): string[] {
  const [root] = roots;
  const [first] = tasks;
  const isOwn = first?.every((id, index) => id !== 0 && id !== root?.[index]) === true;
  const isOne = tasks.every((ids) => ids.join() === first?.join());
  return root !== undefined && isOwn && isOne ? [] : ['the job is not in namespaces of its own'];
}
