// Formats numbers and times for the page.

const CLOCK = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });
const DAY = new Intl.DateTimeFormat(undefined, { day: 'numeric', month: 'short' });

/** The reasons of migrations, as the log and the job's details word them. */
export const MOVE_REASONS: Readonly<Record<string, string>> = {
  load: 'for load',
  memory: 'for memory',
  files: 'for its files',
  leave: 'host leaving',
  request: 'on request',
  guest: 'guest',
};

export function clockText(time: number): string {
  return CLOCK.format(time);
}

export function dateText(time: number): string {
  return `${DAY.format(time)}, ${CLOCK.format(time)}`;
}

/** Returns a text such as `512 MB` or `3.5 GB`. */
export function megabytesText(megabytes: number): string {
  const [value, unit] =
    megabytes < 1000 ? [megabytes, 'MB'] : megabytes < 1e6 ? [megabytes / 1024, 'GB'] : [megabytes / 2 ** 20, 'TB'];
  return `${value < 10 && value > 0 ? value.toFixed(1) : Math.round(value)} ${unit}`;
}

/** The memory of a job is zero until it has been measured. */
export function sizeText(bytes: number): string {
  return bytes === 0 ? '–' : megabytesText(bytes / 2 ** 20);
}

/** Returns a text such as `85 ms` or `1.2 s`. */
export function millisecondsText(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

/** Returns CPU time as minutes and seconds, like ps. */
export function cpuText(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}

/** Returns a text such as `1 job` or `3 jobs`. */
export function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Capitalises a message of the server and ends it with a full stop. */
export function sentence(text: string): string {
  return `${text.startsWith('plumpos') ? text : text.charAt(0).toUpperCase() + text.slice(1)}${text.endsWith('.') ? '' : '.'}`;
}
