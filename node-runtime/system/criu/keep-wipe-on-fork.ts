// Copies the wipe-on-fork flags of dumped tasks from /proc into their images (see wire/wipe-on-fork.ts).
import { readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { parseWipeOnFork, withWipeOnFork } from './wire/wipe-on-fork.ts';

/** @param tasks the dumped processes, which must still be stopped; `pid` is the pid inside the job */
export async function keepWipeOnFork(
  images: string,
  tasks: readonly { readonly pid: number; readonly hostPid: number }[],
): Promise<void> {
  for (const { pid, hostPid } of tasks) {
    const starts = parseWipeOnFork(await readFile(`/proc/${hostPid}/smaps`, 'latin1'));
    if (starts.size === 0) continue;
    const file = `${images}/mm-${pid}.img`;
    writeFileSync(file, withWipeOnFork(readFileSync(file), starts));
  }
}
