// Removes the temporary hard links that CRIU leaves in the user's directories when a migration aborts.
import path from 'node:path';
import { textOf } from '../../base/byte-text.ts';
import { runCommand } from '../../linux/run-command.ts';
import { readDescriptors } from '../../linux/task-facts.ts';

/** An unlinked open file appears as `(deleted)` on a local disk, and under a silly-rename name on NFS. */
const UNLINKED = /^(?<name>\/.*)(?: \(deleted\)|\/\.nfs[0-9a-f]{24})$/s;
/** These files exist only in the job's memory and have no directory to clean. */
const IN_MEMORY = /^\/(memfd:|SYSV|dev\/)/;
const REMOVE_SCRIPT =
  'for link in "$0"/link_remap.*; do for file; do [ "$link" -ef "$file" ] && rm "$link"; done; done; true';
/** The timeout is short because the job stays stopped meanwhile, and home's NFS server may not answer. */
const REMOVE_TIMEOUT_MS = 5000;
const MAX_DIRECTORIES = 32;
const MAX_FILES = 1000;

/**
 * Removes the `link_remap.N` links to files that these processes hold. CRIU creates one next to each open file whose
 * name was unlinked but that has another link. A restore removes it; after an abort it would stay forever.
 */
export async function removeLinkRemaps(pids: readonly number[]): Promise<void> {
  const unlinked = pids.flatMap((pid) =>
    readDescriptors(pid).flatMap(({ fd, target }) => {
      const directory = directoryOfUnlinked(target);
      return directory === undefined
        ? []
        : [{ directory: `/proc/${pid}/root${directory}`, file: `/proc/${pid}/fd/${fd}` }];
    }),
  );
  const directories = [...Map.groupBy(unlinked, ({ directory }) => directory)].slice(0, MAX_DIRECTORIES);
  await Promise.all(
    directories.map(([directory, files]) =>
      // Errors are ignored: the directory may be gone or inaccessible to root.
      runCommand('sh', ['-c', REMOVE_SCRIPT, directory, ...files.slice(0, MAX_FILES).map(({ file }) => file)], {
        timeoutMs: REMOVE_TIMEOUT_MS,
      }).catch(() => {}),
    ),
  );
}

/** Returns the former directory of an unlinked file. `target` has one character per byte. */
function directoryOfUnlinked(target: string): string | undefined {
  const name = UNLINKED.exec(target)?.groups?.['name'];
  if (name === undefined || IN_MEMORY.test(target)) return undefined;
  return textOf(target.endsWith(')') ? path.dirname(name) : name);
}
