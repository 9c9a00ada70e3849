// The /run/hpc service: refreshes the openMosix-compatible files and carries out what is written to them.
import type { Clock } from '../base/clock.ts';
import { messageOf, PlumpError } from '../base/errors.ts';
import { type HpcFacts, hpcFiles, type HpcRequest, hpcRequest } from './core/hpc-files.ts';
import type { JobPolicyChange } from '../home/core/job-policy.ts';
import type { SweepReport } from '../model/job.ts';
import { HpcDirectory } from './hpc-folder.ts';

/** The operations that a write can trigger. They are the same as those behind the commands. */
export interface HpcActions {
  change(patch: Readonly<Record<string, unknown>>): unknown;
  expel(): Promise<SweepReport>;
  bring(): Promise<SweepReport>;
  migrate(uid: number, pid: number, to: string): Promise<unknown>;
  steerTo(uid: number, pid: number, change: JobPolicyChange): Promise<void>;
}

export interface HpcDeps {
  readonly folder: string;
  /** Create and remove the directory. */
  open(): void;
  close(): void;
  /** Returns undefined while this member is not in a cluster. */
  facts(): HpcFacts | undefined;
  readonly doings: HpcActions;
  publish(type: string, text: string, fields?: Readonly<Record<string, unknown>>): void;
  readonly clock: Clock;
}

const POLL_INTERVAL_MS = 1000;
/** A refusal is published at most this often per file, because all users see the events. */
const TELL_MS = 1000;

/** The /proc/hpc interface of openMosix, provided as ordinary files. */
export class Hpc implements Disposable {
  readonly #deps: HpcDeps;
  readonly #told = new Map<string, number>();
  #shown: HpcDirectory | undefined;
  #timer: Disposable;
  /** The last refresh failed, and that has been published. */
  #failed = false;

  constructor(deps: HpcDeps) {
    this.#deps = deps;
    this.#timer = deps.clock.after(0, () => this.#tick());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#hide();
  }

  #tick(): void {
    this.#timer = this.#deps.clock.after(POLL_INTERVAL_MS, () => this.#tick());
    this.#refresh();
  }

  #refresh(): void {
    try {
      const facts = this.#deps.facts();
      if (facts === undefined) return this.#hide();
      this.#open().show(hpcFiles(facts));
      this.#failed = false;
    } catch (error) {
      if (!this.#failed) this.#deps.publish('hpc.none', `${this.#deps.folder} is not current: ${messageOf(error)}`);
      this.#failed = true;
    }
  }

  #open(): HpcDirectory {
    if (this.#shown !== undefined) return this.#shown;
    const { folder, clock, open } = this.#deps;
    open();
    this.#shown = new HpcDirectory(folder, clock, (path, word) => void this.#take(path, word));
    return this.#shown;
  }

  #hide(): void {
    if (this.#shown === undefined) return;
    this.#shown[Symbol.dispose]();
    this.#shown = undefined;
    this.#deps.close();
  }

  async #take(path: string, word: string): Promise<void> {
    try {
      const facts = this.#deps.facts();
      if (facts !== undefined && word !== '') {
        const done = this.#do(hpcRequest(path, word, facts), path);
        // A migration takes a while, so restore the file that requested it right away.
        this.#refresh();
        await done;
      }
    } catch (error) {
      this.#refuse(path, word, error);
    }
    this.#refresh();
  }

  async #do(wish: HpcRequest, path: string): Promise<void> {
    const { doings } = this.#deps;
    if ('set' in wish) doings.change(wish.set);
    else if ('sweep' in wish) this.#tell(path, await doings[wish.sweep]());
    else if ('goto' in wish) await doings.migrate(wish.uid, wish.pid, wish.goto);
    else await doings.steerTo(wish.uid, wish.pid, wish.steer);
  }

  #tell(path: string, { moved, stayed }: SweepReport): void {
    const stays = stayed.map(({ pid, command, reason }) => `; ${pid ?? ''} ${command.slice(0, 60)} stays: ${reason}`);
    this.#deps.publish('hpc.done', plain(`${this.#deps.folder}/${path}: ${moved} moved${stays.join('')}`, 2000), {
      moved,
      stayed,
    });
  }

  #refuse(path: string, word: string, error: unknown): void {
    const { publish, clock, folder } = this.#deps;
    const now = clock.now();
    for (const [name, at] of this.#told) if (now - at >= TELL_MS) this.#told.delete(name);
    if (this.#told.has(path)) return;
    this.#told.set(path, now);
    const hint = error instanceof PlumpError && error.hint !== undefined ? ` (${error.hint})` : '';
    publish('hpc.refused', plain(`${folder}/${path}: ${messageOf(error)}${hint}`, 400), {
      path,
      word: plain(word, 100),
    });
  }
}

/** Removes control characters and truncates, because text written by one user appears on the terminals of others. */
function plain(text: string, most: number): string {
  return text.replace(/\p{Cc}/gu, ' ').slice(0, most);
}
