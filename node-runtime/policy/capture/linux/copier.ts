// Runs the capture program (policy/capture/native/capture) for one capture.
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { textOf } from '../../../common/base/byte-text.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { FROZEN_KINDS } from '../../../common/model/obstacles/capture-kinds.ts';
import { Refusal } from '../../../common/model/obstacles/refusal.ts';
import { obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { CAPTURE } from '../../../system/linux/process/native-program.ts';
import { type Step, step } from '../core/step.ts';

/**
 * The program is never killed: it times out by itself, and must be free to finish the hand-over if the agent dies.
 * Disposal makes it exit, which resumes the originals unless they have been replaced.
 */
export class Copier implements AsyncDisposable {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  /** Resolves to the program's next line. It prints one only when asked or at its end. */
  #answer = Promise.withResolvers<string>();
  readonly #exited: Promise<unknown>;
  /** The steps that were sent, because a failure names its step by number. */
  readonly #sent: string[] = [];

  constructor() {
    this.#child = spawn(CAPTURE, [], { stdio: ['pipe', 'pipe', 'ignore'], cwd: '/', env: {} });
    this.#exited = new Promise((resolve) => this.#child.once('close', resolve).once('error', resolve));
    this.#child.stdin.on('error', () => {});
    let line = '';
    this.#child.stdout.setEncoding('latin1').on('data', (text: string) => {
      line += text;
      if (!line.endsWith('\n')) return;
      this.#answer.resolve(line.trimEnd());
      line = '';
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Executes the steps. Returns the host's pid of each copy by its original's pid, with 0 until the copy exists. */
  async run(steps: readonly Step[]): Promise<ReadonlyMap<number, number>> {
    const pairs = await this.#send([...steps, step('reporting', 'report')]);
    return new Map(pairs.map((pair) => pair.split(':').map(Number) as [number, number]));
  }

  async commit(): Promise<void> {
    await this.#send([step('turning it into the deputy', 'commit')]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.stdin.end('abort\n');
    await this.#exited;
  }

  /** @throws PlumpError PLUMP_SYSTEM that names the step that failed, or PLUMP_REFUSED */
  async #send(steps: readonly Step[]): Promise<string[]> {
    for (const { what } of steps) this.#sent.push(what);
    this.#child.stdin.write(steps.map(({ line }) => `${line}\n`).join(''));
    const answer = await Promise.race([this.#answer.promise, this.#exited.then(() => undefined)]);
    this.#answer = Promise.withResolvers();
    const [outcome, ...rest] = answer?.split(' ') ?? [];
    if (outcome === 'ok') return rest;
    if (outcome === 'refused') throw new Refusal([obstacle(rest[0] as keyof typeof FROZEN_KINDS)]);
    if (outcome === undefined) throw new PlumpError('PLUMP_SYSTEM', `${CAPTURE} was killed or could not be started`);
    const what = withoutControls(textOf(this.#sent[Number(rest[0]) - 1] ?? 'a step'), '?');
    throw new PlumpError('PLUMP_SYSTEM', `${what} failed: ${rest.slice(1).join(' ').replace('system call: ', '')}`);
  }
}
