import { dlopen } from 'node:ffi';
import { readFile } from 'node:fs/promises';
import { readDescriptors } from '../../linux/task-facts.ts';

const { functions: libc } = dlopen(null, {
  linkat: { arguments: ['i32', 'string', 'i32', 'string', 'i32'], return: 'i32' },
});

const AT_FDCWD = -100;
const AT_SYMLINK_FOLLOW = 0x400;
/** A file of the job's own /dev/shm that has lost this name. */
const LOST = /^\/dev\/shm\/.* \(deleted\)$/;

/**
 * Whoever makes a named semaphore makes it by a name that is taken away again (sem_open(3)), and CRIU finds no file by that. Such files of
 * a job's own /dev/shm get a name CRIU knows them by: the one that /proc says, with `(deleted)`. It leads nowhere else, whatever the
 * user does to the folder meanwhile: a link stays on its file system. The job's tasks stand still.
 */
export async function nameSharedFiles(pids: readonly number[]): Promise<void> {
  for (const pid of pids) {
    const links = [
      ...(await mapped(pid)),
      ...readDescriptors(pid).map(({ fd, target }) => [`fd/${fd}`, target] as const),
    ];
    // Refused where no name is left at all, which CRIU can do with, and where it has this one since the last dump.
    for (const [link, target] of links)
      if (LOST.test(target))
        libc.linkat(AT_FDCWD, `/proc/${pid}/${link}`, AT_FDCWD, `/proc/${pid}/root${target}`, AT_SYMLINK_FOLLOW);
  }
}

async function mapped(pid: number): Promise<(readonly [link: string, target: string])[]> {
  const text = await readFile(`/proc/${pid}/maps`, 'latin1').catch(() => '');
  return text.split('\n').flatMap((line) => {
    const [, range, target] = /^(\S+) (?:\S+ ){3}\d+ +(\/.*)$/.exec(line) ?? [];
    return range === undefined || target === undefined ? [] : [[`map_files/${range}`, target] as const];
  });
}
