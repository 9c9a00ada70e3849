// Stores for which users the balancer may capture processes (`plumpos auto`).
import { integer, list, object } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { writeError } from '../../common/base/write-error.ts';
import { writeDurably } from '../../system/linux/files/durable.ts';
import { loadState } from '../../system/linux/files/state-file.ts';

const VERSION = 1;
/** The format of auto.json. */
const decodeAutoFile = object({ version: integer(VERSION, VERSION), users: list(integer(1, 2 ** 32 - 2)) });

export class AutoUsers {
  readonly #file: string;
  #users: ReadonlySet<number>;

  /** @param defaults the users for whom it is on while there is no readable file */
  constructor(file: string, defaults: readonly number[], log: Pick<Log, 'warn'>) {
    this.#file = file;
    this.#users = new Set(loadState(file, decodeAutoFile, log)?.users ?? defaults);
  }

  get isEmpty(): boolean {
    return this.#users.size === 0;
  }

  has(uid: number): boolean {
    return this.#users.has(uid);
  }

  /** Takes effect only once it is on the disk. @throws PlumpError PLUMP_DENIED for root, PLUMP_DISK */
  set(uid: number, on: boolean): void {
    if (uid === 0 && on)
      throw new PlumpError('PLUMP_DENIED', "root's programs stay at home", {
        hint: "run 'plumpos auto on' without sudo",
      });
    const users = [...[...this.#users].filter((other) => other !== uid), ...(on ? [uid] : [])];
    try {
      writeDurably(this.#file, JSON.stringify({ version: VERSION, users }), 0o600);
    } catch (cause) {
      throw writeError("the setting of 'plumpos auto'", this.#file, cause);
    }
    this.#users = new Set(users);
  }
}
