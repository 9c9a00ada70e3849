// Starts test/fixtures/nic-agent.ts on a host of a test LAN and collects its events.
import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { Check, NicStatus } from '#runtime/common/model/member/status.ts';
import type { LanHost } from './lan.ts';
import { bundledFixture } from '../system/member-programs.ts';

const fixture = await bundledFixture('nic-agent');

/** One output line of the fixture. */
export interface NicEvent {
  readonly event: string;
  readonly text?: string;
  readonly nic?: string;
  readonly address?: string;
  readonly why?: string;
  readonly engine?: string;
  readonly nics?: readonly NicStatus[];
  readonly checks?: readonly Check[];
}

/** A node's NIC service in a child process. */
export class NicAgent implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #directory: string;
  readonly #news = new EventEmitter();
  readonly events: NicEvent[] = [];
  nics: readonly NicStatus[] = [];

  private constructor(child: ChildProcess, directory: string) {
    this.#child = child;
    this.#directory = directory;
    this.#news.setMaxListeners(0);
    createInterface({ input: child.stdout as NonNullable<ChildProcess['stdout']> }).on('line', (line) => {
      const event = JSON.parse(line) as NicEvent;
      this.events.push(event);
      if (event.nics) this.nics = event.nics;
      this.#news.emit('news');
    });
    child.on('exit', () => this.#news.emit('news'));
  }

  /** @param directory where the service keeps its files; a new temporary directory by default */
  static start(host: LanHost, options: Record<string, unknown> = {}, directory = makeDirectory()): NicAgent {
    const args = [
      process.execPath,
      '--disable-warning=ExperimentalWarning',
      fixture,
      JSON.stringify({ scratch: directory, ...options }),
    ];
    // /sys shows the NICs of the namespace that mounted it.
    const shell = ['-m', 'sh', '-c', 'mount -t sysfs sysfs /sys && exec "$@"', 'sh', ...args];
    const child = host.namespace.run(() => spawn('unshare', shell, { stdio: ['pipe', 'pipe', 'inherit'] }));
    return new NicAgent(child, directory);
  }

  get directory(): string {
    return this.#directory;
  }

  /** Sets a fixed address, as the keys on tty1 do. */
  setAddress(...args: string[]): void {
    this.#child.stdin?.write(`${JSON.stringify(args)}\n`);
  }

  /** Waits for the first matching event at index `from` or later. */
  async event(matches: (event: NicEvent) => boolean, from = 0): Promise<NicEvent> {
    for (;;) {
      const found = this.events.slice(from).find(matches);
      if (found) return found;
      await this.#nextUpdate();
    }
  }

  /** Waits until the list of NICs matches. */
  async until(matches: (nics: readonly NicStatus[]) => boolean): Promise<readonly NicStatus[]> {
    await this.event((event) => event.nics !== undefined && matches(event.nics));
    while (!matches(this.nics)) await this.#nextUpdate();
    return this.nics;
  }

  /** Stops the service gracefully, as at a shutdown. */
  async stop(): Promise<void> {
    if (!this.#ended && this.#child.kill('SIGTERM')) await once(this.#child, 'exit');
  }

  /** Kills the service to simulate a crash. */
  async kill(): Promise<void> {
    if (!this.#ended && this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
  }

  get #ended(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  async #nextUpdate(): Promise<void> {
    if (this.#ended) throw new Error(`the NIC service exited; its last event: ${JSON.stringify(this.events.at(-1))}`);
    await once(this.#news, 'news');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

function makeDirectory(): string {
  return mkdtempSync(path.join(tmpdir(), 'plumpos-nics-'));
}
