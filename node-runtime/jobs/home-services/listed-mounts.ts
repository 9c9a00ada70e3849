// Stores one list of `plumpos mounts` for each user: the FUSE or network mounts of her jobs, or her installed software.
import path from 'node:path';
import { bytesOf } from '../../common/base/byte-text.ts';
import { integer, list, object } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { writeError } from '../../common/base/write-error.ts';
import { writeDurably } from '../../system/linux/files/durable.ts';
import { loadState } from '../../system/linux/files/state-file.ts';
import { decodeDirectories, MAX_LISTED, type MountsChange } from '../../common/model/job/listed-mounts.ts';

const VERSION = 1;
/** The format of mounts.json and software.json. */
const decodeFile = object({
  version: integer(VERSION, VERSION),
  users: list(object({ uid: integer(), directories: decodeDirectories })),
});

/** The file is root's, so a host that acts as a user cannot widen her list. */
export class ListedMounts {
  readonly #file: string;
  #users: ReadonlyMap<number, readonly string[]>;

  constructor(stateDirectory: string, log: Pick<Log, 'warn'>, name = 'mounts.json') {
    this.#file = path.join(stateDirectory, name);
    const users = loadState(this.#file, decodeFile, log)?.users ?? [];
    this.#users = new Map(users.map(({ uid, directories }) => [uid, directories]));
  }

  list(uid: number): readonly string[] {
    return this.#users.get(uid) ?? [];
  }

  /** The same paths with one character per byte, as a job's specification has them. */
  of(uid: number): string[] {
    return this.list(uid).map(bytesOf);
  }

  /** Applies all of the change or nothing. @throws PlumpError PLUMP_USAGE, PLUMP_DISK */
  change(uid: number, { add = [], remove = [] }: MountsChange): void {
    const listed = new Set(this.list(uid));
    for (const directory of remove)
      if (!listed.delete(directory))
        throw new PlumpError('PLUMP_USAGE', `${directory} is not in your list`, { hint: "'plumpos mounts' prints it" });
    for (const directory of add) listed.add(directory);
    if (listed.size > MAX_LISTED)
      throw new PlumpError('PLUMP_USAGE', `cannot list ${listed.size} directories: the maximum is ${MAX_LISTED}`);
    const next = new Map(this.#users).set(uid, [...listed].toSorted());
    const users = [...next].flatMap(([id, directories]) => (directories.length > 0 ? { uid: id, directories } : []));
    try {
      writeDurably(this.#file, JSON.stringify({ version: VERSION, users }), 0o600);
    } catch (cause) {
      throw writeError('the list of mounts', path.dirname(this.#file), cause);
    }
    this.#users = next;
  }
}
