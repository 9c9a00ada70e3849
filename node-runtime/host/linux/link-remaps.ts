import path from 'node:path';
import { textOf } from '../../base/byte-text.ts';
import { runCommand } from '../../linux/run-command.ts';
import { readDescriptors } from '../../linux/task-facts.ts';

/** A file without its old name is shown so by a disk, and by NFS under the name that its client keeps it by. */
const LOST_NAME = /^(?<name>\/.*)(?: \(deleted\)|\/\.nfs[0-9a-f]{24})$/s;
/** Of the job's own memory: there is no folder. */
const IN_MEMORY = /^\/(memfd:|SYSV|dev\/)/;
const REMOVE = `for one in "$0"/link_remap.*; do for file; do [ "$one" -ef "$file" ] && rm "$one"; done; done; true`;
/** Home may not answer for its files just now, and the job waits. */
const REMOVE_MS = 5000;
/** That many are looked at. */
const MOST = { folders: 32, files: 1000 };

/**
 * CRIU gives an open file that lost its own name, but not all of them, a new one for the restore: `link_remap.N` beside the old one.
 * Where there is no restore it would stay in the user's folder. Removes those of processes that go on here.
 */
export async function removeLinkRemaps(pids: readonly number[]): Promise<void> {
  const lost = pids.flatMap((pid) =>
    readDescriptors(pid).flatMap(({ fd, target }) => {
      const folder = folderOfLost(target);
      return folder === undefined ? [] : [{ folder: `/proc/${pid}/root${folder}`, file: `/proc/${pid}/fd/${fd}` }];
    }),
  );
  const folders = [...Map.groupBy(lost, ({ folder }) => folder)].slice(0, MOST.folders);
  await Promise.all(
    folders.map(([folder, files]) =>
      // The folder may be gone, too, or not for root.
      runCommand('sh', ['-c', REMOVE, folder, ...files.slice(0, MOST.files).map(({ file }) => file)], {
        timeoutMs: REMOVE_MS,
      }).catch(() => {}),
    ),
  );
}

/** Where a file was that has lost its name; `target` has one character for each byte. */
function folderOfLost(target: string): string | undefined {
  const name = LOST_NAME.exec(target)?.groups?.['name'];
  if (name === undefined || IN_MEMORY.test(target)) return undefined;
  return textOf(target.endsWith(')') ? path.dirname(name) : name);
}
