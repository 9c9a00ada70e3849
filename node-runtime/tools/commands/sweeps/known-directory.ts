// Recognises a directory of a sweep, so that the sweep never continues in another one of the same name.
import { existsSync, readlinkSync, statfsSync, statSync } from 'node:fs';
import { messageOf } from '../../../common/base/errors.ts';

/** The magic numbers of ext2 to ext4, XFS, Btrfs, F2FS, ZFS and bcachefs, which store inode numbers on the disk. */
const LASTING_INODES = new Set([0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010, 0x2fc1_2fc1, 0xca45_1a4e]);

const BY_TYPE = 'type-';

export interface KnownDirectory {
  readonly path: string;
  /** Without it, only the name counts. */
  readonly identity?: string | undefined;
}

/**
 * A device's number can change with each mount. An inode's number is reused, so its time of birth is added. On other
 * file systems, their type tells an encrypted home or a share from its bare mount point.
 */
export function identityOf(directory: string): string {
  const { type } = statfsSync(directory);
  if (!LASTING_INODES.has(type)) return `${BY_TYPE}${type}`;
  const { ino, birthtimeNs } = statSync(directory, { bigint: true });
  return `${ino}-${birthtimeNs}`;
}

/** Returns why the path does not lead to the directory, if it does not. */
export function directoryTrouble({ path, identity }: KnownDirectory, reachedAs = path): string | undefined {
  try {
    const found = identityOf(reachedAs);
    return identity === undefined || found === identity
      ? undefined
      : `${path} is another directory than at the submission; mount the first one again, or give it its name back`;
  } catch (error) {
    return troubleOf(path, error);
  }
}

/** Whether another directory has taken its name. The bare mount point of an encrypted home does not count. */
export function isReplaced(known: KnownDirectory): boolean {
  return (
    known.identity?.startsWith(BY_TYPE) === false && existsSync(known.path) && directoryTrouble(known) !== undefined
  );
}

/** Keeps this process in the sweep's directory. */
export class WorkingDirectory {
  readonly #known: KnownDirectory;
  readonly #followsRenaming: boolean;
  #isEntered = false;

  /** @param command if it contains the directory's path, the jobs need the directory under that name */
  constructor(known: KnownDirectory, command = '') {
    this.#known = known;
    this.#followsRenaming = !command.includes(known.path);
  }

  /** Returns why the directory cannot be used now, if it cannot. */
  enter(): string | undefined {
    if (this.#isEntered && this.#followsRenaming && hasName()) return undefined;
    this.#isEntered = false;
    try {
      process.chdir(this.#known.path);
    } catch (error) {
      return troubleOf(this.#known.path, error);
    }
    const trouble = directoryTrouble(this.#known, '.');
    this.#isEntered = trouble === undefined;
    if (trouble !== undefined) process.chdir('/');
    return trouble;
  }
}

/** False once the working directory is deleted, unmounted or hidden by a mount. Jobs reach it by its name. */
function hasName(): boolean {
  try {
    const [held, named] = ['.', readlinkSync('/proc/self/cwd', 'buffer')].map((path) =>
      statSync(path, { bigint: true }),
    );
    return held?.dev === named?.dev && held?.ino === named?.ino;
  } catch {
    return false;
  }
}

function troubleOf(path: string, error: unknown): string {
  return (error as NodeJS.ErrnoException).code === 'ENOENT' ? `the directory ${path} does not exist` : messageOf(error);
}
