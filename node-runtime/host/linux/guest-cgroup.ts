import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Clock, sleep } from '../../base/clock.ts';
import { PlumpError } from '../../base/errors.ts';
import { ownMemory } from './cgroup-memory.ts';
import { readText } from '../../linux/read-text.ts';

/** Bounds of what a guest may use. */
export interface CgroupLimits {
  readonly memoryBytes?: number;
  /** Hundredths of a CPU. */
  readonly cpuPercent?: number;
  readonly tasks?: number;
  /** How nice all of it is to everything else here, -20 to 19: the kernel compares the processes' own values only with each other. */
  readonly nice?: number;
}

const CPU_PERIOD_US = 100_000;
const POLL_INTERVAL_MS = 20;
const NICE = 'cpu.weight.nice';

/** The cgroup of one guest. All of its processes are in it, and nobody else's: killing it kills the guest. */
export class GuestCgroup {
  readonly folder: string;

  constructor(parent: string, name: string) {
    this.folder = `${parent}/${name}`;
  }

  get exists(): boolean {
    return existsSync(this.folder);
  }

  make(limits: CgroupLimits): void {
    mkdirSync(this.folder, { recursive: true });
    const { memoryBytes, cpuPercent, tasks, nice } = limits;
    if (memoryBytes !== undefined) {
      this.#limit('memory.max', String(memoryBytes));
      // Beyond that it would go on in the owner's swap, and make everything slow.
      this.#limit('memory.swap.max', '0');
    }
    if (tasks !== undefined) this.#limit('pids.max', String(tasks));
    if (cpuPercent !== undefined) this.#limit('cpu.max', `${cpuPercent * (CPU_PERIOD_US / 100)} ${CPU_PERIOD_US}`);
    if (nice !== undefined) this.renice(nice);
  }

  /** As setpriority(2) of everything in it would, were there no cgroups. */
  renice(nice: number): void {
    this.#limit(NICE, String(nice));
    this.#weighAll(nice);
  }

  /**
   * All guests together come before the owner's programs as far as the least nice of them does: the kernel compares folder by folder.
   * @param own of this one, now; the others are as they were
   */
  #weighAll(own = Infinity): void {
    const all = path.dirname(this.folder);
    const before = readText(`${all}/${NICE}`).trim();
    if (before === '') return;
    const least = own < Number(before) ? own : minNice(all, Number(before));
    if (least === undefined || least === Number(before)) return;
    try {
      writeFileSync(`${all}/${NICE}`, String(least), { flag: 'r+' });
    } catch {
      // The agent goes, and this folder with it.
    }
  }

  /** Host pids of all its processes. */
  pids(): number[] {
    return this.#read('cgroup.procs').split('\n').filter(Boolean).map(Number);
  }

  get populated(): boolean {
    return /^populated 1$/m.test(this.#read('cgroup.events'));
  }

  /** Host ids of all its threads. */
  threads(): number[] {
    return this.#read('cgroup.threads').split('\n').filter(Boolean).map(Number);
  }

  /** Without the files it has read or written: see {@link ownMemory}. */
  get memoryBytes(): number {
    return ownMemory(this.#read('memory.stat'), this.#read('memory.swap.current'));
  }

  /** Of its memory: in System V shared memory, memory files and /dev/shm. */
  get sharedBytes(): number {
    return this.#number('memory.stat', 'shmem');
  }

  get cpuMs(): number {
    return Math.round(this.#number('cpu.stat', 'usage_usec') / 1000);
  }

  /** Time in which at least one of its tasks waited for a CPU (ms); 0 where the kernel does not tell. */
  get waitedMs(): number {
    return Number(/^some .*total=(\d+)$/m.exec(this.#read('cpu.pressure'))?.[1] ?? 0) / 1000;
  }

  /** Processes the kernel killed because memory ran out. */
  get outOfMemory(): number {
    return this.#number('memory.events', 'oom_kill');
  }

  /** Everything in it stands still from now on; it can still be killed. */
  freeze(): void {
    this.#write('cgroup.freeze', '1');
  }

  thaw(): void {
    this.#write('cgroup.freeze', '0');
  }

  get isFrozen(): boolean {
    return /^frozen 1$/m.test(this.#read('cgroup.events'));
  }

  /** Kills everything in it, without waiting. */
  killNow(): void {
    if (this.exists) this.#write('cgroup.kill', '1');
  }

  /**
   * Kills everything in it, and waits until nothing is left.
   * @throws PlumpError PLUMP_TIMEOUT when tasks do not die: they wait for home's files, which home must answer or refuse.
   */
  async kill(clock: Clock, timeoutMs: number): Promise<void> {
    if (!this.exists) return;
    const limit = clock.now() + timeoutMs;
    this.killNow();
    while (this.populated) {
      if (clock.now() > limit)
        throw new PlumpError(
          'PLUMP_TIMEOUT',
          `${this.pids().length} tasks in ${this.folder} did not exit after SIGKILL`,
        );
      await sleep(clock, POLL_INTERVAL_MS);
    }
  }

  remove(): void {
    if (!this.exists) return;
    rmdirSync(this.folder);
    this.#weighAll();
  }

  #number(file: string, name: string): number {
    return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(this.#read(file))?.[1] ?? 0);
  }

  #read(file: string): string {
    return readText(`${this.folder}/${file}`);
  }

  #limit(file: string, value: string): void {
    if (existsSync(`${this.folder}/${file}`)) this.#write(file, value);
  }

  #write(file: string, value: string): void {
    try {
      writeFileSync(`${this.folder}/${file}`, value);
    } catch (cause) {
      throw new PlumpError('PLUMP_SYSTEM', `cannot write '${value}' to ${this.folder}/${file}`, { cause });
    }
  }
}

/** Of the guests in this folder; the first that is no nicer than `bound` will do. Undefined: there are none. */
function minNice(folder: string, bound: number): number | undefined {
  let least: number | undefined;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const text = entry.isDirectory() ? readText(`${folder}/${entry.name}/${NICE}`) : '';
    if (text === '') continue;
    least = Math.min(least ?? Infinity, Number(text));
    if (least <= bound) break;
  }
  return least;
}

/** The folder all guests' cgroups are in, with what can be limited in them. */
export function prepareGuestsCgroup(folder: string): void {
  mkdirSync(folder, { recursive: true });
  for (const one of [path.dirname(folder), folder])
    for (const controller of ['cpu', 'memory', 'pids']) {
      try {
        writeFileSync(`${one}/cgroup.subtree_control`, `+${controller}`);
      } catch {
        // A machine that gave us no such controller: guests are not limited in it.
      }
    }
}

/** Nothing of it stays behind, unless a guest does. */
export function removeGuestsCgroup(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // Not empty, or not there.
  }
}
