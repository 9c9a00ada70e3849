// node:child_process: `spawn` and `execFileSync`.
import { nameOf, O_CLOEXEC, SIGNALS } from '../constants.ts';
import { abortError, checked, systemError, unsupported } from '../errors.ts';
import { host, libc } from '../host.ts';
import { nextTick } from '../loop.ts';
import { awaitSignals, handleSignal } from '../signals.ts';
import { AF_UNIX } from '../socket-address.ts';
import { EventEmitter } from './events.ts';
import { constants, openSync } from './fs.ts';
import { SOCK_STREAM, Socket } from './net-socket.ts';
import { signalNumber } from './process.ts';

const WNOHANG = 1;

type Stdio = 'pipe' | 'ignore' | 'inherit' | number;

interface SpawnOptions {
  readonly stdio?: Stdio | readonly Stdio[];
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly detached?: boolean;
  readonly uid?: number;
  readonly gid?: number;
  readonly signal?: AbortSignal;
}

/** Builds an array of pointers that ends with null. The strings follow it in the same buffer. */
function stringArray(strings: readonly string[]): Buffer {
  if (strings.some((text) => text.includes('\0'))) throw new TypeError('an argument must not contain a null byte');
  const texts = strings.map((text) => Buffer.from(`${text}\0`));
  const tableBytes = host.pointerBytes * (strings.length + 1);
  const bytes = Buffer.concat([Buffer.alloc(tableBytes), ...texts]);
  let address = host.addressOf(bytes) + tableBytes;
  for (const [index, text] of texts.entries()) {
    bytes.writeUIntLE(address, index * host.pointerBytes, Math.min(host.pointerBytes, 6));
    address += text.length;
  }
  return bytes;
}

/** Returns an empty path for a program that is not on the PATH, so that executing it fails with ENOENT. */
function findProgram(file: string, path = '/usr/bin:/bin'): string {
  if (file.includes('/')) return file;
  const candidates = path.split(':').map((directory) => `${directory || '.'}/${file}`);
  return candidates.find((candidate) => libc.access(candidate, constants.X_OK) === 0) ?? '';
}

/** Returns the child's PID. `ours` receives the parent's end of each pipe, even if the start fails. */
function launch(file: string, args: readonly string[], options: SpawnOptions, ours: number[]): number {
  const { stdio = 'pipe', env = process.env, cwd, detached = false, uid = -1, gid = -1 } = options;
  const temporary: number[] = [];
  const childEnd = (kind: Stdio, index: number): number => {
    if (typeof kind === 'number') return kind;
    if (kind === 'inherit') return index;
    const pair = new Int32Array(2);
    if (kind === 'ignore') pair[1] = openSync('/dev/null', 'r+');
    else checked(libc.socketpair(AF_UNIX, SOCK_STREAM | O_CLOEXEC, 0, pair), 'socketpair');
    if (kind === 'pipe') ours[index] = pair[0] as number;
    temporary.push(pair[1] as number);
    return pair[1] as number;
  };
  try {
    const fds = (typeof stdio === 'object' ? stdio : [stdio, stdio, stdio]).map(childEnd);
    const variables = Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
    const settings = Int32Array.of(Number(detached), uid, gid, fds.length, ...fds);
    const program = findProgram(file, env['PATH']);
    const pid = libc.engine_spawn(program, stringArray([file, ...args]), stringArray(variables), cwd, settings);
    if (pid < 0) throw systemError(`spawn ${file}`);
    return pid;
  } finally {
    for (const fd of temporary) libc.close(fd);
  }
}

const running = new Set<ChildProcess>();

function updateReference(): void {
  awaitSignals([...running].some((child) => child.isReferenced));
}

/** Waits for each child by its PID, because the agent also has children that it started through node:ffi. */
handleSignal(signalNumber('SIGCHLD'), () => {
  const status = new Int32Array(1);
  for (const child of running) if (libc.waitpid(child.pid, status, WNOHANG) > 0) child.exited(status[0] as number);
});

class ChildProcess extends EventEmitter {
  readonly pid: number | undefined;
  readonly stdio: readonly (Socket | null)[];
  readonly stdin: Socket | null;
  readonly stdout: Socket | null;
  readonly stderr: Socket | null;
  exitCode: number | null = null;
  signalCode: string | null = null;
  isReferenced = true;
  /** The process and its outputs. The `close` event follows when all have ended. */
  #openParts = 1;

  constructor(file: string, args: readonly string[], options: SpawnOptions) {
    super();
    const ours: number[] = [];
    try {
      this.pid = launch(file, args, options, ours);
      running.add(this);
      updateReference();
      nextTick(() => this.emit('spawn'));
    } catch (error) {
      nextTick(() => this.#failed(error as NodeJS.ErrnoException));
    }
    this.stdio = Array.from(ours, (fd: number | undefined, index) => (fd === undefined ? null : this.#pipe(fd, index)));
    [this.stdin = null, this.stdout = null, this.stderr = null] = this.stdio;
    if (options.signal) this.#killOnAbort(options.signal);
  }

  kill(signal: string | number = 'SIGTERM'): boolean {
    return running.has(this) && libc.kill(this.pid, signalNumber(signal)) === 0;
  }

  unref(): void {
    this.isReferenced = false;
    updateReference();
  }

  exited(status: number): void {
    running.delete(this);
    updateReference();
    const signal = status & 0x7f;
    if (signal === 0) this.exitCode = (status >> 8) & 0xff;
    else this.signalCode = nameOf(SIGNALS, signal) ?? '';
    this.emit('exit', this.exitCode, this.signalCode);
    this.#ended();
  }

  #pipe(fd: number, index: number): Socket {
    const socket = new Socket({ fd, readable: index > 0 });
    if (index === 0) return socket;
    this.#openParts++;
    return socket.once('close', () => this.#partClosed());
  }

  #failed(error: NodeJS.ErrnoException): void {
    this.exitCode = error.errno ?? -1;
    this.emit('error', error);
    this.#ended();
  }

  /** Like Node.js, discards output that nothing reads, because it would keep the `close` event from coming. */
  #ended(): void {
    this.stdin?.destroy();
    nextTick(() => {
      for (const socket of this.stdio.slice(1)) if (socket?.readableFlowing === null) socket.resume();
    });
    this.#partClosed();
  }

  #partClosed(): void {
    if (--this.#openParts === 0) this.emit('close', this.exitCode, this.signalCode);
  }

  #killOnAbort(signal: AbortSignal): void {
    const abort = () => this.kill() && this.emit('error', abortError(signal));
    if (signal.aborted) return nextTick(abort);
    signal.addEventListener('abort', abort);
    this.once('close', () => signal.removeEventListener('abort', abort));
  }
}

export function spawn(file: string, args: readonly string[] = [], options: SpawnOptions = {}): ChildProcess {
  return new ChildProcess(file, args, options);
}

/** Supports only the form (file, options) with `stdio: 'ignore'`. */
export function execFileSync(file: string, options: SpawnOptions): void {
  if (options.stdio !== 'ignore') throw unsupported('execFileSync with arguments or output');
  const status = new Int32Array(1);
  checked(libc.waitpid(launch(file, [], options, []), status, 0), 'waitpid');
  if (status[0] !== 0) throw new Error(`Command failed: ${file}`);
}
