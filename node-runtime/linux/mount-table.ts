import { readBytes } from './read-text.ts';

/** A mount as /proc/PID/mountinfo shows it. Paths are bytes (latin1). */
export interface MountEntry {
  /** Number of this mount, and of the one it is on. */
  readonly id: number;
  readonly parent: number;
  readonly path: string;
  /** Number of the file system's device, `MAJOR:MINOR`: the same for each of its mounts. */
  readonly device: string;
  /** What of the file system is mounted: `/` or a folder of it. */
  readonly root: string;
  readonly type: string;
  readonly source: string;
  /** Flags of this mount. */
  readonly options: readonly string[];
  /** Options of the file system. */
  readonly superOptions: readonly string[];
}

/** The lines of our own table as it was read last: it is read several times for each job, and few of them change. */
let ownLines = new Map<string, MountEntry | undefined>();

/** All mounts of a process, in the order they were made. */
export function readMounts(pid: number | 'self' = 'self'): MountEntry[] {
  const text = readBytes(`/proc/${pid}/mountinfo`);
  if (pid !== 'self') return parseMounts(text);
  ownLines = new Map(text.split('\n').map((line) => [line, ownLines.get(line) ?? parseLine(line)]));
  return [...ownLines.values()].filter((entry) => entry !== undefined);
}

/** The text of mountinfo; lines that are none are left out. */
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
