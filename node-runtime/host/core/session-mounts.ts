// Splits a job's NFS mounts into those that its session holds, and the clones that the job gets of them.
import { JOB_PRIVATE_MOUNTS } from '../../job/core/home-mounts.ts';
import type { JobSpec } from '../../model/job-spec.ts';
import { type JobMount, type NfsAddresses, restoreMounts } from './job-mounts.ts';

/** The mounts of an open session. */
export interface SessionMounts {
  /** The file of the mount namespace that holds them. */
  readonly namespace: string;
  readonly mounts: readonly JobMount[];
}

/** Returns the NFS mounts that a job needs, with the targets /0, /1 and so on. */
export function sessionMounts(spec: JobSpec, addresses: NfsAddresses): JobMount[] {
  const all = spec.nfs ? restoreMounts(spec, spec.nfs, addresses) : [];
  return all.filter(({ kind }) => kind === 'nfs4').map((mount, index) => ({ ...mount, target: `/${index}` }));
}

/** Returns the directories of home's root that every job mounts over, as paths inside the session. */
export function coveredDirectories({ mounts }: JobSpec): string[] {
  const topLevel = mounts.map(({ path }) => path).filter((path) => /^\/[^/]+$/.test(path));
  return [...JOB_PRIVATE_MOUNTS, ...topLevel].map((path) => `/0${path}`);
}

/** Whether a session with the mounts `held` can serve a job that needs `wanted`. */
export function holdsAll(held: readonly JobMount[], wanted: readonly JobMount[]): boolean {
  return wanted.every((mount) => held.some((other) => isSame(mount, other)));
}

/** Replaces each NFS mount by a clone of the session's. */
export function clonedMounts(mounts: readonly JobMount[], session: SessionMounts | undefined): JobMount[] {
  return mounts.map((mount) => {
    const held = mount.kind === 'nfs4' ? session?.mounts.find((other) => isSame(mount, other)) : undefined;
    if (session === undefined || held === undefined) return mount;
    return { ...mount, kind: 'clone', source: held.target, data: session.namespace };
  });
}

function isSame(a: JobMount, b: JobMount): boolean {
  return a.source === b.source && a.flags.join() === b.flags.join();
}
