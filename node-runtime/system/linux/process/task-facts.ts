// Reads a task's credentials, namespaces and open files from /proc.
import { statSync } from 'node:fs';
import type { TaskStatus } from '../../../common/model/job/task.ts';
import { readBytes, readText } from '../files/read-text.ts';
import { readTaskLink, readTaskLinks } from './task-files.ts';

const OWN_LINKS = ['exe', 'cwd', 'root'];
/** The namespace types, by their names in /proc/PID/ns. */
const NAMESPACES = ['net', 'mnt', 'pid', 'ipc', 'uts', 'user'] as const;
export type Namespaces = Readonly<Record<(typeof NAMESPACES)[number], string>>;

/** Returns undefined if the process has exited. */
export function readTask(hostPid: number): TaskStatus | undefined {
  try {
    return parseStatus(hostPid, readBytes(`/proc/${hostPid}/status`));
  } catch {
    return undefined;
  }
}

/** Parses the text of /proc/PID/status. */
export function parseStatus(hostPid: number, text: string): TaskStatus {
  const field = (name: string) => new RegExp(`^${name}:[ \\t]*(.*)$`, 'm').exec(text)?.[1] ?? '';
  const numbers = (name: string) => field(name).split(/\s+/).filter(Boolean).map(Number);
  return {
    hostPid,
    pid: numbers('NSpid').at(-1) ?? hostPid,
    name: field('Name'),
    state: field('State').charAt(0),
    tracer: Number(field('TracerPid')),
    uids: numbers('Uid'),
    gids: numbers('Gid'),
    groups: numbers('Groups'),
    noNewPrivileges: field('NoNewPrivs') === '1',
    filters: Number(field('Seccomp_filters')),
    capabilities: ['CapInh', 'CapPrm', 'CapEff', 'CapBnd', 'CapAmb'].map(field),
  };
}

export function readNamespaces(pid: number | 'self'): Namespaces {
  const links = readTaskLinks(pid === 'self' ? process.pid : pid, 'ns');
  return Object.fromEntries(NAMESPACES.map((name) => [name, links.get(name) ?? ''])) as Namespaces;
}

/** Returns a task's AppArmor profile or SELinux context, or ''. */
export function readLabel(pid: number): string {
  const label = readText(`/proc/${pid}/attr/apparmor/current`) || readText(`/proc/${pid}/attr/current`);
  return label.replace(/[\n\0]/g, '');
}

/** The inode of a namespace file. Tasks in that namespace show it as `net:[INODE]`. */
export function namespaceInode(file: string): number {
  return statSync(file).ino;
}

/** Returns each descriptor with its link target, such as `/tmp/x`, `socket:[123]` or `anon_inode:[io_uring]`. */
export function readDescriptors(pid: number): { readonly fd: number; readonly target: string }[] {
  return Array.from(readTaskLinks(pid, 'fd'), ([name, target]) => ({ fd: Number(name), target }));
}

/** Returns the link target of a descriptor, or '' if it is closed. */
export function readDescriptor(pid: number, fd: number): string {
  return readTaskLink(pid, `fd/${fd}`);
}

/** Returns a task's working directory. The path of a deleted directory ends in ` (deleted)`. */
export function readWorkingDirectory(pid: number): string {
  return readTaskLink(pid, 'cwd');
}

/** Returns a task's root directory, as a path inside the job. */
export function readRootDirectory(pid: number): string {
  return readTaskLink(pid, 'root');
}

/** Returns the sorted, unique paths inside the job of a task's open files, mapped files and directories. */
export function readHeldPaths(pid: number): string[] {
  const descriptors = readDescriptors(pid).map(({ target }) => target);
  const mapped = readTaskLinks(pid, 'map_files').values();
  return [...new Set([...descriptors, ...mapped, ...readOwnPaths(pid)])]
    .filter((path) => path.startsWith('/'))
    .toSorted();
}

/** Returns a task's executable, working directory and root directory. */
export function readOwnPaths(pid: number): string[] {
  return OWN_LINKS.map((name) => readTaskLink(pid, name));
}

/** Maps each file that a task holds without a descriptor to one of its links below /proc/PID. */
export function readFileLinks(pid: number): Map<string, string> {
  const mapped = Array.from(readTaskLinks(pid, 'map_files'), ([range, file]) => [file, `map_files/${range}`] as const);
  return new Map([...mapped, ...OWN_LINKS.map((name) => [readTaskLink(pid, name), name] as const)]);
}
