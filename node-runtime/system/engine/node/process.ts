// The `process` object.
import { ERRNO, SIGNALS } from '../constants.ts';
import { checked, codedError, fileError } from '../errors.ts';
import { host, libc, stringIn } from '../host.ts';
import { nextTick, now } from '../loop.ts';
import { missingModule } from '../missing-module.ts';
import { handleSignal } from '../signals.ts';
import { EventEmitter } from './events.ts';
import { readFileSync } from './fs.ts';

const PAGE_BYTES = 4096;

/** Loads the streams on first use, because the agent starts faster without them. */
const tty = () => require('./tty.ts') as typeof import('./tty.ts');

export function signalNumber(signal: string | number): number {
  const number = typeof signal === 'number' ? signal : SIGNALS[signal];
  if (number === undefined) throw codedError('ERR_UNKNOWN_SIGNAL', `Unknown signal: ${signal}`);
  return number;
}

function readEnvironment(): Record<string, string | undefined> {
  const pair = (entry: string) => [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)];
  return Object.fromEntries(host.environment.map(pair));
}

const rss = () => PAGE_BYTES * Number(String(readFileSync('/proc/self/statm')).split(' ')[1]);

class EngineProcess extends EventEmitter {
  readonly argv = host.argv;
  readonly env = readEnvironment();
  readonly pid = libc.getpid();
  readonly platform = 'linux';
  readonly arch = host.pointerBytes === 4 ? 'ia32' : 'x64';
  /** node-ssdp reads this when it loads. */
  readonly version = 'v26.0.0';
  readonly versions = { quickjs: host.version };
  readonly nextTick = nextTick;
  readonly getuid = libc.getuid;
  readonly geteuid = libc.geteuid;
  readonly getgid = libc.getgid;
  readonly umask = libc.umask;
  readonly abort = libc.abort;
  readonly memoryUsage = { rss };
  exitCode: number | undefined;
  #isExiting = false;

  constructor() {
    super();
    this.setMaxListeners(0);
    this.on('newListener', (name: string) => {
      if (Object.hasOwn(SIGNALS, name)) handleSignal(signalNumber(name), () => this.emit(name, name));
    });
    this.on('removeListener', (name: string) => {
      if (Object.hasOwn(SIGNALS, name) && this.listenerCount(name) === 0) handleSignal(signalNumber(name), undefined);
    });
  }

  get stdin() {
    return tty().standardInput();
  }

  get stdout() {
    return tty().standardOutput(1);
  }

  get stderr() {
    return tty().standardOutput(2);
  }

  /** The agent loads modules this way that only heads and migrations need. */
  getBuiltinModule(name: string): object {
    return missingModule(name);
  }

  cwd(): string {
    const path = new Uint8Array(4096);
    if (libc.getcwd(path, path.length) === 0) throw fileError('getcwd', undefined, ERRNO['ENOENT']);
    return stringIn(path);
  }

  uptime(): number {
    return now() / 1000;
  }

  /** `struct rusage` starts with the user and the system time, each as 64 bits of seconds and of microseconds. */
  cpuUsage(): NodeJS.CpuUsage {
    const usage = new BigInt64Array(40);
    libc.getrusage(0, usage);
    const microseconds = (at: number) => Number(usage[at]) * 1e6 + Number(usage[at + 1]);
    return { user: microseconds(0), system: microseconds(2) };
  }

  kill(pid: number, signal: string | number = 'SIGTERM'): true {
    // NaN would become 0, which stands for the whole process group.
    if (pid !== (pid | 0)) throw codedError('ERR_INVALID_ARG_TYPE', `${pid} is not a process ID`);
    checked(libc.kill(pid, signalNumber(signal)), 'kill');
    return true;
  }

  exit(status = this.exitCode ?? 0): never {
    if (!this.#isExiting) {
      this.#isExiting = true;
      this.emit('exit', status);
    }
    libc.engine_raw_mode(0, 0);
    return libc._exit(status) as never;
  }
}

export const engineProcess = new EngineProcess();
