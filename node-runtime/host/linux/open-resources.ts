import { statfsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dlopen } from 'node:ffi';
import { setTimeout as wait } from 'node:timers/promises';
import { readText } from '../../linux/read-text.ts';
import { readDescriptor, readDescriptors, readOwnPaths } from '../../linux/task-facts.ts';

/** Something a task has open or mapped. */
export interface OpenResource {
  /** A path inside the job, `socket:[12]`, `anon_inode:[eventfd]`, `/tmp/x (deleted)` … */
  readonly target: string;
  /** Rights it was opened with: of `r` and `w`, or empty where none were needed (O_PATH). */
  readonly modes: string;
  /** Its descriptor; missing for mappings, program and folders. */
  readonly fd?: number;
  /** Of a socket: `TCP`, `UNIX`, `AF_VSOCK` … */
  readonly protocol?: string;
  /** It is on none of the mounts the task sees. */
  readonly elsewhere?: 'mqueue' | 'outside';
}

const O_PATH = 0o10000000;
const MODES = ['r', 'w', 'rw', 'rw'];
/** Further ones, before something is said to be open from outside of the job. */
const LOOKS = 20;
/** At most so long between two of them. */
const PAUSE_MS = 3;
const MQUEUE_MAGIC = 0x1980_0202;
/** Files without a name on mounts of the kernel's own, which are no files to CRIU. */
const KERNELS_OWN = /^\/(memfd:|dev\/zero|SYSV|secretmem|anon_hugepage|\[aio\])/;

const { functions: libc } = dlopen(null, {
  getxattr: { arguments: ['string', 'string', 'pointer', 'u64'], return: 'i64' },
});

/** Everything a task holds; empty when it has ended meanwhile. */
export async function readOpenResources(pid: number): Promise<OpenResource[]> {
  const mounts = mountIds(pid);
  const open = await Promise.all(readDescriptors(pid).map(({ fd, target }) => openThing(pid, fd, target, mounts)));
  // Waits while the task changes its memory, which may be long: never in the agent's own thread.
  const maps = await readFile(`/proc/${pid}/maps`, 'latin1').catch(() => '');
  const own = readOwnPaths(pid).map((target) => ({ target, modes: 'r' }));
  return [...open, ...parseMaps(maps), ...own].filter(({ target }) => target !== '');
}

/** What is mapped, from the text of /proc/PID/maps: each file once, with the rights it would be opened with. */
export function parseMaps(text: string): OpenResource[] {
  const modes = new Map<string, string>();
  for (const line of text.split('\n')) {
    const [, flags = '', path = ''] = /^\S+ (\S{4}) \S+ \S+ \d+ +(.*)$/.exec(line) ?? [];
    if (path === '' || path.startsWith('[')) continue;
    const target = path.replaceAll(String.raw`\012`, '\n');
    const written = flags[1] === 'w' && flags[3] === 's';
    modes.set(target, written ? 'rw' : (modes.get(target) ?? 'r'));
  }
  return [...modes].map(([target, mode]) => ({ target, modes: mode }));
}

async function openThing(pid: number, fd: number, target: string, mounts: ReadonlySet<number>): Promise<OpenResource> {
  const link = `/proc/${pid}/fd/${fd}`;
  if (target.startsWith('socket:')) return { target, fd, modes: '', ...socketKind(link) };
  const { flags, mount } = descriptorInfo(pid, fd);
  const modes = (flags & O_PATH) === 0 ? (MODES[flags & 3] ?? '') : '';
  const isFile = target.startsWith('/') && !KERNELS_OWN.test(target);
  const known = !isFile || !(await isOutside(pid, fd, target, mount, mounts));
  return { target, fd, modes, ...(known ? {} : { elsewhere: elsewhere(link, target) }) };
}

/**
 * Is this file on none of the mounts? Name and mount are read one after the other, and a shell's `echo >>file` gives its
 * descriptor to the file and back to a pipe meanwhile: only what stays as it is counts, looked at now and then, since two
 * that loop side by side can fall into step.
 */
async function isOutside(
  pid: number,
  fd: number,
  target: string,
  mount: number | undefined,
  mounts: ReadonlySet<number>,
): Promise<boolean> {
  // Without a mount: closed since it was listed.
  if (mount === undefined || mounts.has(mount)) return false;
  for (let look = 0; look < LOOKS; look++) {
    if (descriptorInfo(pid, fd).mount !== mount || readDescriptor(pid, fd) !== target) return false;
    await wait(Math.random() * PAUSE_MS);
  }
  return true;
}

function socketKind(link: string): { protocol?: string } {
  const name = Buffer.alloc(64);
  const length = Number(libc.getxattr(link, 'system.sockprotoname', name, BigInt(name.length)));
  const protocol = name.toString('latin1', 0, Math.max(0, length)).replace(/\0.*$/s, '');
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

/** Only names as queues have them are looked at: another file may be on a server that does not answer. */
function elsewhere(link: string, target: string): 'mqueue' | 'outside' {
  if (target.lastIndexOf('/') !== 0) return 'outside';
  try {
    return statfsSync(link).type === MQUEUE_MAGIC ? 'mqueue' : 'outside';
  } catch {
    return 'outside';
  }
}

function mountIds(pid: number): ReadonlySet<number> {
  return new Set(
    readText(`/proc/${pid}/mountinfo`)
      .split('\n')
      .map((line) => Number(line.split(' ', 1)[0])),
  );
}
