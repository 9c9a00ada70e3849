// The files and mount points of a guest on its host.
import type { GuestRef } from './guest.ts';
import { PATHS } from '../paths.ts';

/** The paths of one generation of a job. They include the generation, because one machine may hold two at once. */
export interface GuestPaths {
  readonly folder: string;
  /** The job's /dev, a small tmpfs. */
  readonly dev: string;
  /** The socket on which the job's PID 1 listens for the byte stream. */
  readonly socket: string;
  /** The executable of PID 1. It lies inside the job, because the CRIU image refers to it. */
  readonly init: string;
  /** Mount point of the job's root, mounted only in the job's own mount namespace. */
  readonly root: string;
  /** Mount points of home's other mounts during a restore. */
  readonly mounts: string;
  /** Directory of the files that the job has in place of home's. */
  readonly texts: string;
  /** Directory of the CRIU images. It is a tmpfs while they exist. */
  readonly images: string;
  /** Directory of CRIU's small files from each round of a pre-copy. */
  readonly rounds: string;
  readonly record: string;
  /** The file in which the guest's guard reports, if it has one. */
  readonly guardState: string;
  /** The file that admits the connection from home's relay. */
  readonly relay: string;
}

export function guestPaths({ id, generation }: Pick<GuestRef, 'id' | 'generation'>): GuestPaths {
  const folder = `${GUESTS_FOLDER}/${id}-${generation}`;
  return {
    folder,
    dev: `${folder}/dev`,
    socket: `${folder}/dev/.plumpos/shim`,
    init: `${folder}/dev/.plumpos/init`,
    root: `${folder}/root`,
    mounts: `${folder}/m`,
    texts: `${folder}/texts`,
    images: `${folder}/img`,
    rounds: `${folder}/rounds`,
    record: `${folder}/record.json`,
    guardState: `${folder}/guard`,
    relay: `${PATHS.run}/relay/in-${id}`,
  };
}

export const GUESTS_FOLDER = `${PATHS.run}/guests`;
/** Each homefs client has a directory here, in which its volumes are mounted by number. */
export const CLIENTS_FOLDER = `${PATHS.run}/files`;
/** Each user of each home has a file here, in which guards keep what they have found in that user's programs. */
export const SCANS_FOLDER = `${PATHS.run}/scans`;
