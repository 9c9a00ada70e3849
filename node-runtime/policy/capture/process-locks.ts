// Remembers the ordinary processes that `plumpos lock` protects from capture.
import { integer, list, object, text } from '../../common/base/decoder.ts';
import type { Log } from '../../common/base/log.ts';
import type { ProcessStat } from '../../common/base/process-stat.ts';
import { loadState, saveState } from '../../system/linux/files/state-file.ts';
import type { ProcessId } from './core/process.ts';
import { lineageOf, readAgain } from './linux/read-stat.ts';

const decodeLocks = list(object({ pid: integer(1), start: text() }));

/** The file is in /run, so that a lock survives a restart of the agent and ends with the boot, like its process. */
export class ProcessLocks {
  readonly #file: string;
  #locked: readonly ProcessId[];

  constructor(file: string, log: Pick<Log, 'warn'>) {
    this.#file = file;
    this.#locked = loadState(file, decodeLocks, log) ?? [];
  }

  has({ pid, start }: ProcessId): boolean {
    return this.#locked.some((locked) => locked.pid === pid && locked.start === start);
  }

  /** Returns the process itself or its nearest ancestor that is locked. As in openMosix, children inherit a lock. */
  holderFor(process: ProcessStat): ProcessId | undefined {
    return this.#locked.length === 0 ? undefined : lineageOf(process).find((one) => this.has(one));
  }

  set({ pid, start }: ProcessId, isLocked: boolean): void {
    const others = this.#locked.filter((locked) => locked.pid !== pid && readAgain(locked) !== undefined);
    const locked = isLocked ? [...others, { pid, start }] : others;
    saveState(this.#file, locked);
    this.#locked = locked;
  }
}
