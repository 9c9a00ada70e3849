// Parses /proc/PID/mountinfo.
import { dlopen } from 'node:ffi';
import { openSync } from 'node:fs';
import { PATHS } from '../../../common/model/paths.ts';
import { readBytes } from './read-text.ts';

/** One line of mountinfo. Paths are byte strings (latin1). */
export interface MountEntry {
  /** The IDs of this mount and of its parent mount. */
  readonly id: number;
  readonly parent: number;
  readonly path: string;
  /** `MAJOR:MINOR`. All mounts of one file system have the same device. */
  readonly device: string;
  /** The directory of the file system that is mounted; `/` for all of it. */
  readonly root: string;
  readonly type: string;
  readonly source: string;
  /** The options of this mount. */
  readonly options: readonly string[];
  /** The options of the file system. */
  readonly superOptions: readonly string[];
}

/** The mounts below these directories come and go with every job. */
const JOB_MOUNT_PREFIXES = [`${PATHS.run}/`, '/run/netns/'];

const POLLPRI = 2;
const { functions: libc } = dlopen(null, { poll: { arguments: ['pointer', 'u32', 'i32'], return: 'i32' } });

/** Caches the parsed lines of our own table, which is read several times per job and rarely changes. */
let ownLines = new Map<string, MountEntry | undefined>();
let own: { readonly text: string; readonly mounts: readonly MountEntry[] } = { text: '', mounts: [] };

/** The descriptor on which the kernel reports changes. */
let watched: number | undefined;
let changes = 0;

/** Returns the mounts of a process, oldest first. Our own table is the same array for as long as it is unchanged. */
export function readMounts(pid: number | 'self' = 'self'): readonly MountEntry[] {
  const text = readBytes(`/proc/${pid}/mountinfo`);
  if (pid !== 'self') return parseMounts(text);
  if (text === own.text) return own.mounts;
  ownLines = new Map(text.split('\n').map((line) => [line, ownLines.get(line) ?? parseLine(line)]));
  own = { text, mounts: [...ownLines.values()].filter((entry) => entry !== undefined) };
  return own.mounts;
}

/**
 * Returns our own mounts, for periodic checks. It reads the table only after the kernel has reported a mount
 * or an unmount, so it misses the renaming of a directory above a mount point since the last {@link readMounts}.
 */
export function mountsAtLastChange(): readonly MountEntry[] {
  const isFirst = watched === undefined;
  watched ??= openSync('/proc/self/mountinfo', 'r');
  if (!hasChanged(watched) && !isFirst) return own.mounts;
  changes++;
  return readMounts();
}

/** Counts the changes that {@link mountsAtLastChange} has noticed, including those that leave the table as it was. */
export function mountChanges(): number {
  return changes;
}

export function withoutJobMounts(mounts: readonly MountEntry[]): MountEntry[] {
  return mounts.filter(({ path }) => !JOB_MOUNT_PREFIXES.some((prefix) => path.startsWith(prefix)));
}

function hasChanged(mountinfo: number): boolean {
  return libc.poll(new Uint8Array(Int32Array.of(mountinfo, POLLPRI).buffer), 1, 0) !== 0;
}

/** Parses the text of mountinfo and skips malformed lines. */
export function parseMounts(text: string): MountEntry[] {
  return text.split('\n').flatMap((line) => parseLine(line) ?? []);
}

function parseLine(line: string): MountEntry | undefined {
  const [left, right] = line.split(' - ', 2);
  const [id, parent, device = '', root, at, options] = left?.split(' ') ?? [];
  const [type, source, superOptions] = right?.split(' ') ?? [];
  if (root === undefined || at === undefined || options === undefined || type === undefined) return undefined;
  return {
    id: Number(id),
    parent: Number(parent),
    path: unescape(at),
    device,
    root: unescape(root),
    type,
    source: unescape(source ?? ''),
    options: options.split(','),
    superOptions: (superOptions ?? '').split(','),
  };
}

function unescape(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}
