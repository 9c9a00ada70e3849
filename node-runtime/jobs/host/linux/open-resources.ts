// Reads from /proc which files, sockets and mappings a task holds.
import { setTimeout as wait } from 'node:timers/promises';
import { parseMappings } from '../../../system/linux/process/mappings.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { readDescriptor, readDescriptors, readOwnPaths } from '../../../system/linux/process/task-facts.ts';
import { isSharedWritable } from '../../../common/model/job/mapping.ts';
import { readFileSystemType, readSocketProtocol, readTaskTextLater } from '../../../system/linux/process/task-files.ts';

/** A resource that a task has open or mapped. */
export interface OpenResource {
  /** A path inside the job, `socket:[12]`, `anon_inode:[eventfd]`, `/tmp/x (deleted)` … */
  readonly target: string;
  /** The access it was opened with: `r`, `w` or `rw`, or empty if it needed none (O_PATH). */
  readonly modes: string;
  /** Its file descriptor. Mappings, the executable and the task's directories have none. */
  readonly fd?: number;
  /** A socket's protocol: `TCP`, `UNIX`, `AF_VSOCK` … */
  readonly protocol?: string;
  /** Set if it is on none of the mounts that the task sees. */
  readonly elsewhere?: 'mqueue' | 'outside';
}

const O_PATH = 0o10000000;
const MODES = ['r', 'w', 'rw', 'rw'];
/** How often a descriptor is read again before it is reported as opened outside the job. */
const CONFIRMATION_READS = 20;
const MAX_PAUSE_MS = 3;
const MQUEUE_MAGIC = 0x1980_0202;
/** Unnamed files on the kernel's internal mounts. CRIU does not treat them as files. */
const KERNEL_INTERNAL = /^\/(memfd:|dev\/zero|SYSV|secretmem|anon_hugepage|\[aio\])/;

/** Returns everything that a task holds, or an empty list if it has exited. */
export async function readOpenResources(pid: number): Promise<OpenResource[]> {
  const mounts = mountIds(pid);
  const open = await Promise.all(
    readDescriptors(pid).map(({ fd, target }) => describeDescriptor(pid, fd, target, mounts)),
  );
  const maps = await readTaskTextLater(pid, 'maps');
  const own = readOwnPaths(pid).map((target) => ({ target, modes: 'r' }));
  return [...open, ...parseMaps(maps), ...own].filter(({ target }) => target !== '');
}

/** Parses /proc/PID/maps. It returns each file once, with the access that is needed to map it again. */
export function parseMaps(text: string): OpenResource[] {
  const modes = new Map<string, string>();
  for (const mapping of parseMappings(text)) {
    const target = mapping.name;
    if (target === '' || target.startsWith('[')) continue;
    modes.set(target, isSharedWritable(mapping) ? 'rw' : (modes.get(target) ?? 'r'));
  }
  return [...modes].map(([target, mode]) => ({ target, modes: mode }));
}

async function describeDescriptor(
  pid: number,
  fd: number,
  target: string,
  mounts: ReadonlySet<number>,
): Promise<OpenResource> {
  const link = `fd/${fd}`;
  if (target.startsWith('socket:')) return { target, fd, modes: '', ...socketKind(pid, fd) };
  const { flags, mount } = descriptorInfo(pid, fd);
  const modes = (flags & O_PATH) === 0 ? (MODES[flags & 3] ?? '') : '';
  const isFile = target.startsWith('/') && !KERNEL_INTERNAL.test(target);
  const known = !isFile || !(await isOutside(pid, fd, target, mount, mounts));
  return {
    target,
    fd,
    modes,
    ...(known ? {} : { elsewhere: await elsewhere(pid, link, target) }),
  };
}

/**
 * Returns true if the file is on none of the job's mounts. The name and the mount id are read separately, and a shell's
 * `echo >>file` can switch the descriptor between a file and a pipe in between. The result therefore counts only if it
 * stays the same over several reads. The pauses are random so that the reads do not synchronise with the shell's loop.
 */
async function isOutside(
  pid: number,
  fd: number,
  target: string,
  mount: number | undefined,
  mounts: ReadonlySet<number>,
): Promise<boolean> {
  // A descriptor without a mount id was closed after it was listed.
  if (mount === undefined || mounts.has(mount)) return false;
  for (let attempt = 0; attempt < CONFIRMATION_READS; attempt++) {
    if (descriptorInfo(pid, fd).mount !== mount || readDescriptor(pid, fd) !== target) return false;
    await wait(Math.random() * MAX_PAUSE_MS);
  }
  return true;
}

function socketKind(pid: number, fd: number): { protocol?: string } {
  const protocol = readSocketProtocol(pid, fd);
  return protocol === '' ? {} : { protocol };
}

function descriptorInfo(pid: number, fd: number): { flags: number; mount: number | undefined } {
  const text = readText(`/proc/${pid}/fdinfo/${fd}`);
  const mount = /^mnt_id:\s+(\d+)/m.exec(text)?.[1];
  return {
    flags: Number.parseInt(/^flags:\s+(\d+)/m.exec(text)?.[1] ?? '0', 8),
    mount: mount === undefined ? undefined : Number(mount),
  };
}

/** Calls statfs only for names that a message queue can have. Another file may be on a server that does not answer. */
async function elsewhere(pid: number, link: string, target: string): Promise<'mqueue' | 'outside'> {
  return target.lastIndexOf('/') === 0 && (await readFileSystemType(pid, link)) === MQUEUE_MAGIC ? 'mqueue' : 'outside';
}

function mountIds(pid: number): ReadonlySet<number> {
  return new Set(
    readText(`/proc/${pid}/mountinfo`)
      .split('\n')
      .map((line) => Number(line.split(' ', 1)[0])),
  );
}
