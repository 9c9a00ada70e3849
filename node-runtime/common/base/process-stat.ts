// Parses /proc/PID/stat. The builder needs it too, so it is not in linux/.

/** The fields of /proc/PID/stat, for a process or for one of its threads. */
export interface ProcessStat {
  readonly pid: number;
  /** The start time in ticks since boot. Together with the pid it identifies the process uniquely. */
  readonly start: string;
  readonly name: string;
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** The device number of its controlling terminal, or 0. */
  readonly terminal: number;
  /** The process group in that terminal's foreground. */
  readonly foreground: number;
  readonly cpuMs: number;
  readonly nice: number;
  readonly residentBytes: number;
  readonly codeEnd: number;
  readonly stackStart: number;
  /** The mask of the blocked signals, without the real-time signals. */
  readonly blockedSignals: number;
  readonly isRealTime: boolean;
  /** The signal that its parent gets when it exits. */
  readonly exitSignal: number;
}

/** /proc counts CPU time in hundredths of a second, and memory in pages. */
export const TICK_MS = 10;
const PAGE_BYTES = 4096;
/** SCHED_FIFO, SCHED_RR and SCHED_DEADLINE. */
const REAL_TIME = [1, 2, 6];

/** Returns undefined for an empty text, which stands for a process that has exited. The name may contain anything. */
export function parseProcessStat(text: string): ProcessStat | undefined {
  const nameEnd = text.lastIndexOf(')');
  if (nameEnd < 0) return undefined;
  const fields = text.slice(nameEnd + 2).split(' ');
  /** The fields are numbered as in proc(5). */
  const field = (number: number) => Number(fields[number - 3]);
  return {
    pid: Number.parseInt(text, 10),
    name: text.slice(text.indexOf('(') + 1, nameEnd),
    state: fields[0] ?? '',
    parent: field(4),
    group: field(5),
    session: field(6),
    terminal: field(7),
    foreground: field(8),
    cpuMs: (field(14) + field(15)) * TICK_MS,
    nice: field(19),
    start: String(field(22)),
    residentBytes: field(24) * PAGE_BYTES,
    codeEnd: field(27),
    stackStart: field(28),
    blockedSignals: field(32),
    exitSignal: field(38),
    isRealTime: REAL_TIME.includes(field(41)),
  };
}
