// Gives each user of a head a private store for detached work, and keeps her supervisor running while there is any.
import { lstatSync, readdirSync } from 'node:fs';
import path from 'node:path';
import type { Clock } from '../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import { SerialQueue } from '../../common/base/serial-queue.ts';
import { flush } from '../../system/linux/files/durable.ts';
import { getent } from '../../jobs/home-services/linux/getent.ts';
import { tryLock } from '../../system/linux/files/file-lock.ts';
import { makeUserDirectory, mountForUsers } from '../../system/linux/files/user-directories.ts';
import { PATHS } from '../../common/model/paths.ts';
import { BUSY_MARKER, type Numbers } from '../../common/model/job/submission.ts';
import { NumberCounter } from './number-counter.ts';
import { mountStore } from './store-mount.ts';
import { killSupervisors, runSupervisor } from './supervisor-process.ts';

export interface SubmissionsDeps {
  readonly stateDirectory: string;
  /** Whether this member can start jobs. */
  isReady(): boolean;
  readonly clock: Clock;
  readonly log: Log;
}

const POLL_INTERVAL_MS = 2000;
/** The pause after a supervisor has failed, or its user could not be looked up. */
const RETRY_DELAY_MS = 10_000;
const LOOKUP_TIMEOUT_MS = 10_000;
const GID_FIELD = 3;

/**
 * The agent never reads a store. The stores are below the state directory, which only root may enter, and users reach
 * them through a mount in /run, which is not served. A host therefore cannot make home run anything.
 */
export class Submissions implements AsyncDisposable {
  readonly #deps: SubmissionsDeps;
  readonly #directory: string;
  readonly #counter: NumberCounter;
  /** The users whose supervisor is our child, or is not to be started again yet. */
  readonly #occupied = new Set<number>();
  readonly #mounts = new SerialQueue();
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(deps: SubmissionsDeps) {
    this.#deps = deps;
    this.#directory = path.join(deps.stateDirectory, 'submissions');
    this.#counter = new NumberCounter(path.join(deps.stateDirectory, 'submissions.json'));
    this.#poll();
  }

  /**
   * Creates the user's store if it is missing, and gives her consecutive numbers.
   * @param gid the caller's group
   * @throws PlumpError PLUMP_REFUSED if her work could not run with the same user and group later
   */
  async takeNumbers(uid: number, gid: number, count: number): Promise<Numbers> {
    const account = await accountOf(uid);
    if (account.gid !== gid)
      throw new PlumpError(
        'PLUMP_REFUSED',
        `detached work runs with your login group ${account.gid}, not with ${gid}`,
        {
          hint: 'leave newgrp or sg, and let the directory decide the group of new files (chmod g+s)',
        },
      );
    this.#createStore(uid, gid);
    return { first: await this.#counter.take(count), user: account.name };
  }

  /** @param namespace a descriptor of the mount namespace of one of her jobs, which must never leave home */
  async mountInJob(uid: number, gid: number, namespace: number): Promise<void> {
    const directory = this.#createStore(uid, gid);
    // Two commands of a job that start together must not both mount it.
    await this.#mounts.run(() => mountStore(directory, namespace));
  }

  /** Starts the user's supervisor if she has unfinished work and none runs. */
  start(uid: number): void {
    if (this.#isClosed || this.#occupied.has(uid) || !this.#deps.isReady()) return;
    if (lstatSync(path.join(this.#directory, `${uid}`, BUSY_MARKER), { throwIfNoEntry: false }) === undefined) return;
    this.#occupied.add(uid);
    this.#supervise(uid).then(
      (hasRun) => {
        this.#occupied.delete(uid);
        // Work may have arrived while it was exiting.
        if (hasRun) this.start(uid);
      },
      (error: unknown) => {
        if (!this.#isClosed) this.#deps.log.warn("a user's supervisor has failed", { uid, error: messageOf(error) });
        this.#deps.clock.after(RETRY_DELAY_MS, () => this.#occupied.delete(uid));
      },
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    await killSupervisors(this.#deps.clock);
  }

  /** Returns false if the supervisor of an earlier agent still runs. */
  async #supervise(uid: number): Promise<boolean> {
    using lock = tryLock(path.join(PATHS.submissions, `${uid}`));
    if (lock === undefined) return false;
    const { gid } = await accountOf(uid);
    if (this.#isClosed) return false;
    makeUserDirectory(PATHS.spool, uid, gid);
    await runSupervisor(uid, gid, lock);
    return true;
  }

  #createStore(uid: number, gid: number): string {
    this.#mount();
    if (makeUserDirectory(this.#directory, uid, gid)) flush(this.#directory);
    return path.join(this.#directory, `${uid}`);
  }

  /** The mount stays when the agent stops, so that users can still read their results. */
  #mount(): void {
    mountForUsers(this.#directory, PATHS.submissions);
  }

  #poll(): void {
    try {
      this.#mount();
      for (const name of readdirSync(this.#directory)) if (/^\d+$/.test(name)) this.start(Number(name));
      this.#timer = pollAfter(this.#deps.clock, POLL_INTERVAL_MS, () => this.#poll());
    } catch (error) {
      this.#deps.log.warn('cannot open the stores of detached work', { error: messageOf(error) });
      this.#timer = pollAfter(this.#deps.clock, RETRY_DELAY_MS, () => this.#poll());
    }
  }
}

async function accountOf(uid: number): Promise<{ readonly name: string; readonly gid: number }> {
  const entry = await getent('passwd', `${uid}`, AbortSignal.timeout(LOOKUP_TIMEOUT_MS));
  if (entry === undefined) throw new PlumpError('PLUMP_REFUSED', `user ${uid} has no account on this PC`);
  return { name: entry[0] ?? '', gid: Number(entry[GID_FIELD]) };
}
