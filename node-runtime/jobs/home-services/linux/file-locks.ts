// Reads from /proc which files are locked, and for which somebody waits. A file is named `MAJOR:MINOR:INODE`.
import { readdir, readFile } from 'node:fs/promises';

export interface MachineLocks {
  readonly held: readonly string[];
  readonly awaited: readonly string[];
}

export async function readMachineLocks(): Promise<MachineLocks> {
  const table = await readFile('/proc/locks', 'latin1');
  return { held: filesIn(table, /^\d+: \w/), awaited: filesIn(table, /^\d+: +->/) };
}

/** /proc/locks does not name the process that has the lock of an open file description. */
export async function holdsLockOn(pid: number, files: readonly string[]): Promise<boolean> {
  for (const fd of await readdir(`/proc/${pid}/fdinfo`).catch(() => [])) {
    const info = await readFile(`/proc/${pid}/fdinfo/${fd}`, 'latin1').catch(() => '');
    if (filesIn(info, /^lock:/).some((file) => files.includes(file))) return true;
  }
  return false;
}

function filesIn(text: string, start: RegExp): string[] {
  const lines = text.split('\n').filter((line) => start.test(line));
  return lines.flatMap((line) => / (\w+:\w+:\d+) /.exec(line)?.[1] ?? []);
}
