// The /run/hpc service: refreshes the openMosix-compatible files and carries out what is written to them.
import type { Clock } from '../../common/base/clock.ts';
import { withoutControls } from '../../common/base/controls.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import { type HpcFacts, hpcFiles, type HpcRequest, hpcRequest } from './core/hpc-files.ts';
import type { JobPolicyChange } from '../../jobs/home/core/job-policy.ts';
import type { SweepReport } from '../../common/model/job/job.ts';
import { HpcDirectory } from './hpc-directory.ts';

/** The operations that a write can trigger. They are the same as those behind the commands. */
export interface HpcActions {
  change(patch: Readonly<Record<string, unknown>>): unknown;
  expel(): Promise<SweepReport>;
  bring(): Promise<SweepReport>;
  migrate(uid: number, pid: number, to: string): Promise<unknown>;
  steerTo(uid: number, pid: number, change: JobPolicyChange): Promise<void>;
}

export interface HpcDeps {
  readonly directory: string;
  /** Create and remove the directory. */
  open(): void;
  close(): void;
  /** Returns undefined while this member is not in a cluster. */
  facts(): HpcFacts | undefined;
  readonly actions: HpcActions;
  publish(type: string, text: string, fields?: Readonly<Record<string, unknown>>): void;
  readonly clock: Clock;
}

const REFRESH_INTERVAL_MS = 1000;
/** A refusal is published at most this often per file, because all users see the events. */
const REFUSAL_INTERVAL_MS = 1000;

/** The /proc/hpc interface of openMosix, provided as ordinary files. */
export class Hpc implements Disposable {
  readonly #deps: HpcDeps;
  readonly #lastRefusalMs = new Map<string, number>();
  #shown: HpcDirectory | undefined;
  #shownFacts: HpcFacts | undefined;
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
    this.#refresh(this.#shownFacts);
    this.#timer = pollAfter(this.#deps.clock, REFRESH_INTERVAL_MS, () => this.#tick());
  }

  /** @param before the files are left alone if the facts are the same as these */
  #refresh(before?: HpcFacts): void {
    this.#shownFacts = undefined;
    try {
      const facts = this.#deps.facts();
      if (facts === undefined) return this.#hide();
      if (before === undefined || !areSame(before, facts)) this.#open().show(hpcFiles(facts));
      this.#shownFacts = facts;
      this.#failed = false;
    } catch (error) {
      if (!this.#failed) this.#deps.publish('hpc.none', `${this.#deps.directory} is not current: ${messageOf(error)}`);
      this.#failed = true;
    }
  }

  #open(): HpcDirectory {
    if (this.#shown !== undefined) return this.#shown;
    const { directory, clock, open } = this.#deps;
    open();
    this.#shown = new HpcDirectory(directory, clock, (path, value) => void this.#handleWrite(path, value));
    return this.#shown;
  }

  #hide(): void {
    if (this.#shown === undefined) return;
    this.#shown[Symbol.dispose]();
    this.#shown = undefined;
    this.#deps.close();
  }

  async #handleWrite(path: string, value: string): Promise<void> {
    try {
      const facts = this.#deps.facts();
      if (facts !== undefined && value !== '') {
        const done = this.#execute(hpcRequest(path, value, facts), path);
        // A migration takes a while, so restore the file that requested it right away.
        this.#refresh();
        await done;
      }
    } catch (error) {
      this.#refuse(path, value, error);
    }
    this.#refresh();
  }

  async #execute(request: HpcRequest, path: string): Promise<void> {
    const { actions } = this.#deps;
    if ('set' in request) actions.change(request.set);
    else if ('sweep' in request) this.#publishSweep(path, await actions[request.sweep]());
    else if ('goto' in request) await actions.migrate(request.uid, request.pid, request.goto);
    else await actions.steerTo(request.uid, request.pid, request.steer);
  }

  #publishSweep(path: string, { moved, stayed }: SweepReport): void {
    const stays = stayed.map(({ pid, command, reason }) => `; ${pid ?? ''} ${command.slice(0, 60)} stays: ${reason}`);
    this.#deps.publish('hpc.done', sanitize(`${this.#deps.directory}/${path}: ${moved} moved${stays.join('')}`, 2000), {
      moved,
      stayed,
    });
  }

  #refuse(path: string, value: string, error: unknown): void {
    const { publish, clock, directory } = this.#deps;
    const now = clock.now();
    for (const [name, at] of this.#lastRefusalMs) if (now - at >= REFUSAL_INTERVAL_MS) this.#lastRefusalMs.delete(name);
    if (this.#lastRefusalMs.has(path)) return;
    this.#lastRefusalMs.set(path, now);
    const hint = error instanceof PlumpError && error.hint !== undefined ? ` (${error.hint})` : '';
    publish('hpc.refused', sanitize(`${directory}/${path}: ${messageOf(error)}${hint}`, 400), {
      path,
      word: sanitize(value, 100),
    });
  }
}

/** The members and the settings are replaced when they change. The rest is short on an idle member. */
function areSame(first: HpcFacts, second: HpcFacts): boolean {
  const rest = (facts: HpcFacts) => JSON.stringify([facts.speed, facts.jobs, facts.processes, facts.guests]);
  return first.nodes === second.nodes && first.settings === second.settings && rest(first) === rest(second);
}

/** Removes control characters and truncates, because text written by one user appears on the terminals of others. */
function sanitize(text: string, maxLength: number): string {
  return withoutControls(text).slice(0, maxLength);
}
