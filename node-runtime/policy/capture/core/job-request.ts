// Describes a process to be captured as its deputy would, and tells the later deputy what it needs to know.
import type { Forwarded } from './descriptors.ts';
import { accessMode, OPEN, type ProcessFacts } from './process.ts';
import { addressesOf } from './sockets.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';

/** A terminal's size and its struct termios. */
export interface TerminalState {
  readonly rows: number;
  readonly columns: number;
  readonly termios: Uint8Array;
}

/** The job starts with this program, which only waits until it is turned into the copy. */
const PLACEHOLDER = ['/dev/.plumpos/init', 'wait'];

/** The indices of the flag words in struct termios, and their bits (termios(3)). */
const [INPUT, OUTPUT, LOCAL] = [0, 1, 3];
const [ICRNL, IXON, IXOFF, OPOST, ONLCR] = [0o400, 0o2000, 0o10000, 1, 4];
const [ISIG, ICANON, ECHO, ECHOE, ECHOK, ECHONL] = [1, 2, 0o10, 0o20, 0o40, 0o100];
const [ECHOCTL, ECHOKE, IEXTEN] = [0o1000, 0o4000, 0o100000];

/** Returns the records of a deputy's run request (jobs/home/wire/decode.ts). */
export function requestRecords(
  process: ProcessFacts,
  forwarded: readonly Forwarded[],
  terminal: TerminalState | undefined,
): string[] {
  return [
    'verb=run',
    'home=1',
    'now=1',
    `umask=${process.umask.toString(8)}`,
    `nice=${process.nice}`,
    ...[0, 1, 2].map((fd) => `fd=${fd}:${stdioText(forwarded.find(({ descriptor }) => descriptor.fd === fd))}`),
    ...forwarded.flatMap((one) => (one.descriptor.fd > 2 ? `extra=${one.descriptor.fd}:${extraText(one)}` : [])),
    ...(terminal === undefined ? [] : [`tty=${terminalText(process, terminal)}`]),
    ...PLACEHOLDER.map((argument) => `arg=${argument}`),
  ];
}

function stdioText(forwarded: Forwarded | undefined): string {
  if (forwarded === undefined) return 'null';
  const { as, descriptor } = forwarded;
  if (as === 'file') return `file:${descriptor.flags}:0:${descriptor.target}`;
  return as === 'same' ? 'same:1' : as;
}

function extraText(forwarded: Forwarded): string {
  if (forwarded.as === 'file') return stdioText(forwarded);
  if (forwarded.as === 'connection') return `socket:${addressesOf(forwarded.descriptor)}`;
  return accessMode(forwarded.descriptor) === OPEN.read ? 'in' : 'out';
}

/** A pager may be reading the output, and then it owns the terminal. */
function feedsPipeline({ descriptors }: ProcessFacts): boolean {
  return descriptors.some(({ fd, kind }) => fd === 1 && ['pipe', 'fifo', 'socket'].includes(kind));
}

function flagsOf({ termios }: TerminalState): Uint32Array {
  return new Uint32Array(Uint8Array.from(termios).buffer);
}

/** Whether the process has changed its terminal's mode. It would later restore only that of the job's terminal. */
export function controlsTerminal(process: ProcessFacts, terminal: TerminalState): boolean {
  const isLineMode = ((flagsOf(terminal)[LOCAL] ?? 0) & ICANON) !== 0;
  return !isLineMode && process.foreground === process.group && !feedsPipeline(process);
}

/** Gives the job's terminal the settings that `plumpos run` would (jobs/home/native/plumpos/io/local.c). */
function terminalText(process: ProcessFacts, terminal: TerminalState): string {
  const flags = flagsOf(terminal);
  const change = (index: number, set: number, clear = 0) => void (flags[index] = ((flags[index] ?? 0) | set) & ~clear);
  if (((flags[LOCAL] ?? 0) & ICANON) === 0) {
    // The shell's line editor or a pager has the terminal just now.
    change(INPUT, ICRNL | IXON);
    change(OUTPUT, OPOST | ONLCR);
    change(LOCAL, ICANON | ECHO | ECHOE | ECHOK | ECHOCTL | ECHOKE | ISIG | IEXTEN);
  }
  if (feedsPipeline(process)) {
    change(INPUT, 0, IXON | IXOFF);
    change(OUTPUT, 0, OPOST);
    change(LOCAL, 0, ECHO | ECHOE | ECHOK | ECHONL | ISIG);
  }
  return `${terminal.rows}:${terminal.columns}:${Buffer.from(flags.buffer).toString('hex')}`;
}

/** Returns `ID TOKEN PARENT PORT:n… FD:KIND…`, in which KIND is the first letter of how the descriptor is forwarded. */
export function deputyVariable(
  id: string,
  token: string,
  parent: number,
  forwarded: readonly Forwarded[],
  namedPorts: readonly number[] = [],
): string {
  const kinds = [
    ...namedPorts.map((port) => ` ${port}:n`),
    ...forwarded.map(({ descriptor, as }) => ` ${descriptor.fd}:${as.charAt(0)}`),
  ];
  return `${C_CONSTANTS.CAPTURED_VARIABLE}=${id} ${token} ${parent}${kinds.join('')}`;
}

/** Whether the job that was started for `before` fits the descriptors as they are now. */
export function isSameForwarding(before: readonly Forwarded[], now: readonly Forwarded[]): boolean {
  const summary = (all: readonly Forwarded[]) =>
    JSON.stringify(all.map(({ as, descriptor: { fd, target, flags } }) => [fd, as, target, as === 'file' && flags]));
  return summary(before) === summary(now);
}
