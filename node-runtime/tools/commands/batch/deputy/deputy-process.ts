// The process of a `plumpos run` that a batch has started, and the socket on which it reports.
import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { type BackoffPolicy, nextBackoffMs } from '../../../../common/base/backoff.ts';
import {
  posixSpawn,
  type Program,
  reap,
  socketPair,
  type WaitStatus,
} from '../../../../system/linux/process/posix-spawn.ts';

/** A deputy usually exits a moment after it has closed its report. If it runs on, it is checked less and less often. */
const REAP_BACKOFF: BackoffPolicy = { initialMs: 1, maxMs: 100 };
const LENGTH_BYTES = 4;

export class DeputyProcess {
  readonly pid: number;
  readonly exit: Promise<WaitStatus>;
  /** Takes each line of the report, and the exit. Each command that the job runs sets its own. */
  listener: { onLine(line: string): void; onExit(exit: WaitStatus): void } | undefined;
  /** The member on which the job has started, if it may run further commands. */
  host = '-';
  hasExited = false;
  readonly #stream: Socket;

  /** @param stdio the socket follows these descriptors @throws SpawnError */
  constructor(program: Program, stdio: readonly number[]) {
    const [ours, theirs] = socketPair();
    try {
      this.pid = posixSpawn(program, [...stdio, theirs]);
    } catch (error) {
      closeSync(ours);
      throw error;
    } finally {
      closeSync(theirs);
    }
    this.#stream = new Socket({ fd: ours, readable: true, writable: true, allowHalfOpen: false });
    this.exit = this.#wait();
  }

  confirmStart(): void {
    this.#stream.write('\n');
  }

  /**
   * Answers `done`. Without records, the job ends. jobs/home/native/plumpos/deputy/next-command.c reads them.
   */
  answer(records: readonly string[] = []): void {
    const message = Buffer.from(' '.repeat(LENGTH_BYTES) + records.map((record) => `${record}\0`).join(''));
    message.writeUInt32LE(message.length - LENGTH_BYTES);
    this.#stream.write(message);
  }

  async #wait(): Promise<WaitStatus> {
    let rest = '';
    this.#stream.on('error', () => {});
    this.#stream.on('data', (bytes: Buffer) => {
      const lines = (rest + bytes.toString()).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) this.listener?.onLine(line);
    });
    await new Promise((closed) => this.#stream.once('close', closed));
    let exit = reap(this.pid);
    for (let delayMs: number | undefined; exit === undefined; exit = reap(this.pid)) {
      delayMs = nextBackoffMs(REAP_BACKOFF, delayMs);
      await sleep(delayMs);
    }
    this.hasExited = true;
    this.listener?.onExit(exit);
    return exit;
  }
}
