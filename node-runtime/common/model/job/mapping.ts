// A mapping of a process. Its name is a byte string (latin1).

/** One entry of /proc/PID/smaps. */
export interface Mapping {
  readonly start: bigint;
  readonly end: bigint;
  /** As in `r-xp`. */
  readonly permissions: string;
  readonly offset: bigint;
  /** `MAJOR:MINOR INODE`, or undefined if no file is mapped. */
  readonly file: string | undefined;
  /** A path, a name such as `[heap]`, or empty. */
  readonly name: string;
  /** The two-letter VmFlags of proc(5). */
  readonly flags: readonly string[];
  /** The size of the pages that only this process has, in memory or in swap. */
  readonly privateBytes: number;
  readonly hasProtectionKey: boolean;
}

/** The link below /proc/PID that leads to the mapped file. */
export function linkOf({ start, end }: Mapping): string {
  return `map_files/${start.toString(16)}-${end.toString(16)}`;
}

/** Returns '' if no file is mapped. */
export function inodeOf({ file = '' }: Mapping): string {
  return file.slice(file.indexOf(' ') + 1);
}

/** Whether the process can write to it now, and others see what it writes. */
export function isSharedWritable({ permissions }: Mapping): boolean {
  return /^.w.s$/.test(permissions);
}
