// The agent's side of `shim runner`, which creates a sandbox for each job of a lane. See native/shim/init/runner.h.
import { recordsText, type ShimRecord, startShim } from '../../../system/linux/process/shim.ts';
import type { Child } from '../../../system/linux/process/spawn.ts';

const LAUNCH_TIMEOUT_MS = 60_000;
/** A job that runs for longer does not keep a runner, because a new one costs little in comparison. */
const IDLE_TIMEOUT_MS = 5000;

/** Starts the process when it is needed. The process exits when it is closed or the agent is gone. */
export class Runner {
  #child: Child | undefined;
  #answer = Promise.withResolvers<string>();
  #timer: NodeJS.Timeout | undefined;

  /** Asks for a sandbox, and does not wait for it. The previous one must have been launched or closed. */
  prepare(sandbox: readonly ShimRecord[]): void {
    clearTimeout(this.#timer);
    this.#child ??= this.#start();
    this.#answer = Promise.withResolvers();
    this.#send(sandbox);
  }

  /** Starts the program in the sandbox. Returns the runner's answer, or '' if it has exited or has timed out. */
  async launch(program: readonly ShimRecord[]): Promise<string> {
    this.#send(program);
    this.#closeAfter(LAUNCH_TIMEOUT_MS);
    const answer = await this.#answer.promise;
    this.#closeAfter(IDLE_TIMEOUT_MS);
    return answer;
  }

  /** Kills the runner, so that it creates no sandbox later. A waiting sandbox exits, and a started program runs on. */
  close(): void {
    clearTimeout(this.#timer);
    this.#answer.resolve('');
    this.#child?.kill();
    for (const stream of this.#child?.streams ?? []) stream.destroy();
    this.#child = undefined;
  }

  #closeAfter(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.close(), ms).unref();
  }

  #start(): Child {
    const child = startShim({ args: ['runner'], isInteractive: true });
    const [answers, errors] = child.streams;
    let line = '';
    answers?.setEncoding('latin1').on('data', (text: string) => {
      line += text;
      if (!line.endsWith('\n')) return;
      this.#answer.resolve(line.trim());
      line = '';
    });
    answers?.on('close', () => this.#child === child && this.close());
    errors?.resume();
    return child;
  }

  #send(records: readonly ShimRecord[]): void {
    const message = Buffer.from(`\0\0\0\0${recordsText(records)}`, 'latin1');
    message.writeUInt32LE(message.length - 4);
    this.#child?.streams[0]?.write(message);
  }
}
