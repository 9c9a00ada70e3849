// Asks the system's name services for one user or group.
import { bytesOf } from '../../../common/base/byte-text.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { spawnChild } from '../../../system/linux/process/spawn.ts';

export type Database = 'passwd' | 'group';

/** The fields of a line in /etc/passwd or /etc/group. */
export type Entry = readonly string[];

/** The key is unknown, or this member has no getent and therefore no directory service. */
const NO_ENTRY_STATUSES: ReadonlySet<number | undefined> = new Set([2, 127]);

export function entriesOf(text: string): Entry[] {
  return text.split('\n').flatMap((line) => (line === '' ? [] : [line.split(':')]));
}

/**
 * Returns undefined if there is no such entry. Each key gets its own process, because getent buffers its output, and
 * would lose its earlier answers when it is killed.
 * @throws PlumpError PLUMP_TOOL if getent fails, or as soon as `signal` aborts
 */
export async function getent(database: Database, key: string, signal: AbortSignal): Promise<Entry | undefined> {
  try {
    // Root may be told a password's hash, which a job must not get.
    const [name, , ...rest] = entriesOf(bytesOf(await outputOf(database, key, signal)))[0] ?? [];
    return name === undefined ? undefined : [name, 'x', ...rest];
  } catch (error) {
    throw new PlumpError('PLUMP_TOOL', `getent ${database} ${key}: ${messageOf(error)}`, { cause: error });
  }
}

function outputOf(database: Database, key: string, signal: AbortSignal): Promise<string> {
  signal.throwIfAborted();
  const args = ['-c', 'exec getent -- "$@"', 'sh', database, key];
  const child = spawnChild({ file: 'sh', args, env: process.env, input: Buffer.alloc(0), streams: 2 });
  let output = '';
  child.streams[0]?.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
  child.streams[1]?.resume();
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      child.kill();
      reject(signal.reason as Error);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    void child.closed.then(({ status, signal: killer }) => {
      signal.removeEventListener('abort', onAbort);
      if (status === 0 || NO_ENTRY_STATUSES.has(status)) resolve(output);
      else reject(new Error(killer === undefined ? `exit status ${status}` : `killed by ${killer}`));
    });
  });
}
