// Checks the decoded contents of untrusted checkpoint images before CRIU reads them as root.
import type { JobUser } from '../../../common/model/job/job-spec.ts';

/** The credentials that an image would give a thread. */
interface Credentials {
  readonly uids: readonly number[];
  readonly gids: readonly number[];
  readonly groups: readonly number[];
  readonly capable: boolean;
}

/** A mount that an image would create. */
interface Mount {
  readonly kind: number;
  readonly path: string;
  readonly key: string | undefined;
}

/** CRIU's fstype numbers for proc, sysfs, tmpfs and devpts. Any other mount must be external, or the root. */
const PRIVATE_FSTYPES = new Set([1, 2, 5, 6]);

/**
 * Returns the problems with the images' credentials and mounts, or an empty list.
 * @param handed the keys of the external mounts by path. CRIU could take any other key for a disk of this machine.
 */
export function checkImages(
  credentials: readonly Credentials[],
  mounts: readonly Mount[],
  user: JobUser,
  paths: readonly string[],
  handed: ReadonlyMap<string, string>,
): string[] {
  const ids = new Set([user.gid, ...user.groups]);
  const belongsToUser = ({ uids, gids, groups }: Credentials) =>
    uids.every((id) => id === user.uid) && [...gids, ...groups].every((id) => ids.has(id));
  const isForeign = ({ kind, key, path }: Mount) =>
    handed.has(path) ? key !== handed.get(path) : key !== undefined || (path !== '/' && !PRIVATE_FSTYPES.has(kind));
  const foreign = mounts.filter(isForeign);
  return [
    ...(credentials.length > 0 ? [] : ['they contain no task']),
    ...(credentials.every(belongsToUser) ? [] : ['a task belongs to another user']),
    ...(credentials.some(({ capable }) => capable) ? ['a task has capabilities'] : []),
    ...mounts.filter(({ path }) => !paths.includes(path)).map(({ path }) => `${path} is not a mount of the job`),
    ...foreign.map(({ path, kind }) => `${path} has an unexpected source or type (CRIU fstype ${kind})`),
  ];
}

/**
 * Checks that all tasks share one set of namespaces and that none of these is the host's. CRIU would otherwise restore
 * into the target's own namespaces, as root. An entry has the ids of the PID, network, IPC, UTS and mount namespaces.
 * @param roots the namespaces of the CRIU process that made the dump
 * @param tasks the namespaces of the job's tasks
 */
export function checkNamespaces(
  roots: readonly (readonly number[])[],
  tasks: readonly (readonly number[])[],
): string[] {
  const [root] = roots;
  const [first] = tasks;
  const isPrivate = first?.every((id, index) => id !== 0 && id !== root?.[index]) === true;
  const isSameForAll = tasks.every((ids) => ids.join() === first?.join());
  return root !== undefined && isPrivate && isSameForAll ? [] : ['the job is not in namespaces of its own'];
}
