// What a home needs to know about its users' files. home/linux/user-files.ts implements it.
import type { Deputy } from '../../job/core/job.ts';
import type { JobUser } from '../../model/job-spec.ts';

/** A regular file. Checkpoints store this, so its property names must not change. */
export interface FileState {
  readonly inode: string;
  /** Differs between two files of one name, and survives a reboot. */
  readonly identity: string;
  readonly size: number;
  readonly modified: string;
}

/** What a deputy holds open for its job. */
export interface DeputyFiles {
  /** The present name of the working directory or of a descriptor's file. It ends in ` (deleted)` if there is none. */
  nameOf(what: 'cwd' | number): string;
  appends(fd: number): boolean;
}

export interface UserFiles {
  /** Looks up paths with the user's rights. `other` stands for anything but a regular file. */
  identify(user: JobUser, paths: readonly string[]): Promise<readonly (FileState | 'other' | 'missing')[]>;
  /** Returns undefined if the deputy is gone. */
  ofDeputy(deputy: Pick<Deputy, 'pid' | 'start'>): DeputyFiles | undefined;
}

export function isDeleted(name: string): boolean {
  return name.endsWith(' (deleted)');
}
