// Runs one homefs client for each server of a home that has jobs here. See docs/internals/files.md.
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import type { Clock } from '../../../common/base/clock.ts';
import { object } from '../../../common/base/decoder.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import type { Log } from '../../../common/base/log.ts';
import { pollAfter } from '../../../common/base/paced-polls.ts';
import { KeyedSerialQueue } from '../../../common/base/serial-queue.ts';
import {
  decodeHomefsProcess,
  killHomefs,
  type HomefsProcess,
  isRunning,
  startHomefs,
} from '../../../system/linux/process/homefs-process.ts';
import { unmount } from '../../../system/linux/files/mounts.ts';
import { HOMEFS_PROGRAM } from '../../../system/linux/process/native-program.ts';
import type { NetworkNamespace } from '../../../system/linux/net/netns.ts';
import { runCommand } from '../../../system/linux/process/run-command.ts';
import { readState, saveState } from '../../../system/linux/files/state-file.ts';
import { CLIENTS_FOLDER } from '../../../common/model/job/guest-paths.ts';
import { type JobSpec, type FileAccess, overlayAddressText } from '../../../common/model/job/job-spec.ts';
import { clientDirectory } from '../core/job-mounts.ts';

export interface FileClientsDeps {
  readonly namespace: Pick<NetworkNamespace, 'run'>;
  /** The parent directory of the guests' cgroups. */
  readonly cgroups: string;
  hasGuestsOf(home: string): boolean;
  /** Returns the time since a member was last heard, or Infinity if it has left or rebooted. */
  silentMs(member: string): number;
  readonly clock: Clock;
  readonly log: Log;
}

interface Client {
  readonly home: string;
  readonly process: HomefsProcess;
}

const decodeClient = object({ home: overlayAddressText, process: decodeHomefsProcess });

/** Homes are not trusted, and one could name any number of users. */
const MAX_CLIENTS = 256;
const MOUNT_TIMEOUT_MS = 60_000;
const SWEEP_INTERVAL_MS = 2000;
/** A client exits when its server is gone. Without guests it is killed once home has been silent for this long. */
const IDLE_SILENCE_MS = 600_000;

/** A client keeps home's files mounted in its directory, where jobs bind them. Disposing this kills all clients. */
export class FileClients implements AsyncDisposable {
  readonly #deps: FileClientsDeps;
  /** By directory. */
  readonly #clients = new Map<string, Client | undefined>();
  readonly #queues = new KeyedSerialQueue();
  #timer: Disposable | undefined;

  constructor(deps: FileClientsDeps) {
    this.#deps = deps;
    mkdirSync(CLIENTS_FOLDER, { recursive: true, mode: 0o700 });
    for (const directory of readdirSync(CLIENTS_FOLDER).map((name) => `${CLIENTS_FOLDER}/${name}`))
      this.#clients.set(directory, readState(`${directory}/client.json`, decodeClient));
    this.#sweepLater();
  }

  /**
   * Mounts the job's files unless they are mounted, and makes earlier changes at home visible.
   * @throws PlumpError PLUMP_REFUSED
   */
  async open(home: string, { files, user }: Pick<JobSpec, 'files' | 'user'>): Promise<void> {
    if (files === undefined) return;
    const directory = clientDirectory(home, files);
    const whole = files.volumes.filter(({ inner }) => inner === undefined);
    const volumes = whole.flatMap(({ number, isFile }) => [`${number}`, isFile ? 'file' : 'directory']);
    const args = ['mount', directory, ...volumes];
    try {
      await this.#queues.run(directory, () => this.#start(directory, home, files, user.uid));
      await this.#deps.namespace.run(() => runCommand(HOMEFS_PROGRAM, args, { timeoutMs: MOUNT_TIMEOUT_MS }));
    } catch (cause) {
      const reason = messageOf(cause).replace(`${HOMEFS_PROGRAM} ${args.join(' ')}: `, '');
      throw new PlumpError('PLUMP_REFUSED', `cannot mount the files of the job's home: ${reason}`, { cause });
    }
  }

  /** Whether the client of a job that has started here is gone, so that all of the job's file access fails. */
  isLost(home: string, { files }: Pick<JobSpec, 'files'>): boolean {
    return files !== undefined && !this.#isRunning(clientDirectory(home, files));
  }

  /** Fails all pending calls on this home's files. */
  async giveUp(home: string): Promise<void> {
    await this.#remove((client) => client?.home === home);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#remove(() => true);
    this.#timer?.[Symbol.dispose]();
  }

  #isRunning(directory: string): boolean {
    const client = this.#clients.get(directory);
    return client !== undefined && isRunning(client.process);
  }

  async #start(directory: string, home: string, { port, token }: FileAccess, uid: number): Promise<void> {
    const { namespace, log, cgroups } = this.#deps;
    if (this.#isRunning(directory)) return;
    if (this.#clients.size >= MAX_CLIENTS) throw new Error(`this host has the files of ${MAX_CLIENTS} users mounted`);
    mkdirSync(directory, { recursive: true });
    this.#clients.set(directory, undefined);
    this.#sweepLater();
    unmountAll(directory);
    const record = (process: HomefsProcess) => {
      saveState(`${directory}/client.json`, { home, process });
      this.#clients.set(directory, { home, process });
    };
    const args = ['connect', home, `${port}`, `${uid}`, directory, cgroups];
    await startHomefs({ namespace, args, token, log, record });
  }

  #sweepLater(): void {
    const { clock, hasGuestsOf, silentMs } = this.#deps;
    const isUseless = (client: Client | undefined) =>
      client === undefined ||
      !isRunning(client.process) ||
      (!hasGuestsOf(client.home) && silentMs(client.home) > IDLE_SILENCE_MS);
    if (this.#clients.size === 0) return;
    const sweep = () => {
      this.#timer = undefined;
      this.#sweepLater();
      void this.#remove(isUseless);
    };
    this.#timer ??= pollAfter(clock, SWEEP_INTERVAL_MS, sweep, { evenAtRest: true });
  }

  async #remove(isChosen: (client: Client | undefined) => boolean): Promise<void> {
    const { clock, log } = this.#deps;
    const remove = async (directory: string) => {
      const client = this.#clients.get(directory);
      if (!this.#clients.has(directory) || !isChosen(client)) return;
      if (client !== undefined) await killHomefs(client.process, clock);
      unmountAll(directory);
      rmSync(directory, { recursive: true });
      this.#clients.delete(directory);
    };
    const warn = (error: unknown) => log.warn("cannot unmount a home's files yet", { error: messageOf(error) });
    const directories = [...this.#clients.keys()];
    await Promise.all(directories.map((directory) => this.#queues.run(directory, () => remove(directory)).catch(warn)));
  }
}

/** A thread of a killed client may still wait for a task that waits for the client. Force releases both. */
function unmountAll(directory: string): void {
  for (const name of readdirSync(directory)) unmount(`${directory}/${name}`, { force: true });
}
