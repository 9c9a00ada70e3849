// Finds the open files of a guest that go wrong if another member uses them too (home/shared-files.ts).
import { constants } from 'node:fs';
import { readText } from '../../linux/read-text.ts';
import { readDescriptors } from '../../linux/task-facts.ts';
import { MAX_SHARED_FILES, type SharedFile } from '../../model/shared-file.ts';
import { walDatabases } from '../core/eligibility.ts';

/** This runs for every poll of a home, so it looks at only the first tasks of a large job. */
const MAX_TASKS = 16;
const MAX_FILES_PER_TASK = 64;
const NOT_HOME_FILE = /^(?!\/)|^\/(?:dev|proc|sys|mfs)\/|^\/memfd:| \(deleted\)$|\/\.nfs[0-9a-f]+$/;

/** Lists the files that these processes have open for appending, and their SQLite databases in WAL mode. */
export function readSharedFiles(pids: readonly number[]): SharedFile[] {
  const found = new Map<string, SharedFile['kind']>();
  for (const pid of pids.slice(0, MAX_TASKS)) {
    const files = readDescriptors(pid).filter(({ target }) => target !== '' && !NOT_HOME_FILE.test(target));
    for (const path of walDatabases(files.map(({ target }) => target))) found.set(path, 'wal');
    for (const { fd, target } of files.slice(0, MAX_FILES_PER_TASK))
      if (!found.has(target) && isAppending(pid, fd)) found.set(target, 'append');
  }
  return [...found].slice(0, MAX_SHARED_FILES).map(([path, kind]) => ({ kind, path }));
}

function isAppending(pid: number, fd: number): boolean {
  const flags = /^flags:\s+(\d+)/m.exec(readText(`/proc/${pid}/fdinfo/${fd}`))?.[1] ?? '0';
  return (Number.parseInt(flags, 8) & constants.O_APPEND) !== 0;
}
