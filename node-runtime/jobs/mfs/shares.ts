// Stores which directories this member shares through /mfs (`plumpos share`).
import { createHmac, randomBytes } from 'node:crypto';
import { existsSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { integer, object } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { isWithin } from '../../common/base/is-within.ts';
import { Listeners } from '../../common/base/listeners.ts';
import type { Log } from '../../common/base/log.ts';
import { writeError } from '../../common/base/write-error.ts';
import { writeDurably } from '../../system/linux/files/durable.ts';
import { loadState } from '../../system/linux/files/state-file.ts';
import { tokenText } from '../../common/model/job/job-spec.ts';
import { decodeShares, MAX_SHARES, type Share, type ShareChange, SYSTEM_DIRECTORIES } from '../../common/model/mfs.ts';
import { PATHS } from '../../common/model/paths.ts';

const VERSION = 1;
/** The format of mfs.json. */
const decodeMfsFile = object({ version: integer(VERSION, VERSION), secret: tokenText, shares: decodeShares });
const IS_32_BIT = process.arch === 'ia32';

/** A node's scratch directory is mounted below /run, so that it is no part of the files of the node's own jobs. */
export const SCRATCH = { path: '/scratch', source: `${PATHS.run}/scratch`, readOnly: false } as const;

export class Shares {
  readonly #file: string;
  readonly #listeners = new Listeners();
  #secret: string | undefined;
  #shares: readonly Share[];
  /** Only a node has a scratch directory. */
  readonly hasScratch: boolean;

  constructor(stateDirectory: string, isNode: boolean, log: Pick<Log, 'warn'>) {
    this.#file = path.join(stateDirectory, 'mfs.json');
    const stored = loadState(this.#file, decodeMfsFile, log);
    this.#secret = stored?.secret;
    this.#shares = stored?.shares ?? [];
    this.hasScratch = isNode && !IS_32_BIT;
  }

  list(): Share[] {
    return this.served().map((share) => ({ path: share.path, readOnly: share.readOnly }));
  }

  /** Returns the shares, each with its directory on this machine. */
  served(): (Share & { readonly source: string })[] {
    return [...(this.hasScratch ? [SCRATCH] : []), ...this.#shares.map((share) => ({ ...share, source: share.path }))];
  }

  /** Applies all of the change or nothing. @throws PlumpError PLUMP_USAGE, PLUMP_DISK */
  change({ add = [], remove = [] }: ShareChange): void {
    const shares = new Map(this.#shares.map((share) => [share.path, share]));
    for (const directory of remove)
      if (!shares.delete(directory))
        throw new PlumpError('PLUMP_USAGE', `${directory} was not shared with 'plumpos share'`, {
          hint: "'plumpos share' lists the shared directories",
        });
    for (const share of add) shares.set(this.#checked(share.path), share);
    if (shares.size > MAX_SHARES)
      throw new PlumpError('PLUMP_USAGE', `cannot share ${shares.size} directories: the maximum is ${MAX_SHARES}`);
    this.#save([...shares.values()].toSorted((a, b) => (a.path < b.path ? -1 : 1)));
    this.#listeners.notify();
  }

  onChange(changed: () => void): Disposable {
    return this.#listeners.add(changed);
  }

  /** Returns the key under which the member with this overlay address knows this home. */
  homeKeyAt(member: string): string {
    const secret = this.#secret ?? this.#save(this.#shares);
    return createHmac('sha256', secret).update(member).digest('hex').slice(0, 32);
  }

  #checked(directory: string): string {
    const refuse = (reason: string) => new PlumpError('PLUMP_USAGE', `cannot share ${directory}: ${reason}`);
    const reserved = [...SYSTEM_DIRECTORIES, ...(this.hasScratch ? [SCRATCH.path] : [])];
    const system = reserved.find((other) => isWithin(directory, other));
    if (system !== undefined) throw refuse(`${system} is reserved`);
    if (IS_32_BIT) throw refuse('a 32-bit node has no /mfs');
    if (!existsSync(directory)) throw refuse('it does not exist');
    if (!statSync(directory).isDirectory()) throw refuse('it is not a directory');
    if (realpathSync(directory) !== directory) throw refuse(`its real path is ${realpathSync(directory)}`);
    return directory;
  }

  /** Returns the secret, which the first write creates. */
  #save(shares: readonly Share[]): string {
    const secret = this.#secret ?? randomBytes(16).toString('hex');
    try {
      writeDurably(this.#file, JSON.stringify({ version: VERSION, secret, shares }), 0o600);
    } catch (cause) {
      throw writeError('the list of shared directories', path.dirname(this.#file), cause);
    }
    this.#shares = shares;
    return (this.#secret = secret);
  }
}
