// Runs busybox's DHCP client (udhcpc) as a fallback for our own.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type Clock, sleep } from '../../common/base/clock.ts';
import { type UdhcpcEvent, UdhcpcReader, UDHCPC_SCRIPT } from './wire/udhcpc-event.ts';

export interface UdhcpcOptions {
  readonly nic: string;
  readonly hostname: string;
  /** The path to which the event script is written. */
  readonly script: string;
  /** The command, for example `['udhcpc']` or `['busybox', 'udhcpc']`. */
  readonly program: readonly string[];
  readonly clock: Clock;
  onEvent(event: UdhcpcEvent): void;
  /** Called when the client gives up or dies. */
  onEnd(): void;
}

/** Requests classless routes and time servers in addition to the default options. */
const REQUESTED_OPTIONS = ['121', '42'].flatMap((code) => ['-O', code]);
/** Run in the foreground (-f), exit without a lease (-n), release on SIGTERM (-R), and probe with ARP first (-a). */
const FLAGS = ['-f', '-n', '-R', '-a', '-t', '3', '-T', '2'];
const RELEASE_TIMEOUT_MS = 2000;

/** One udhcpc process on one NIC. It renews its lease until it is stopped. */
export class UdhcpcFallback implements Disposable {
  readonly #options: UdhcpcOptions;
  readonly #child: ChildProcess;
  #ended = false;

  constructor(options: UdhcpcOptions) {
    const { nic, hostname, script, program } = options;
    this.#options = options;
    writeFileSync(script, UDHCPC_SCRIPT, { mode: 0o755 });
    const [file = 'udhcpc', ...leadingArgs] = program;
    const args = [
      ...leadingArgs,
      ...FLAGS,
      '-i',
      nic,
      '-s',
      script,
      '-x',
      `hostname:${hostname}`,
      ...REQUESTED_OPTIONS,
    ];
    // The script prints its environment, so the agent's variables must not be inherited.
    this.#child = spawn(file, args, {
      stdio: ['ignore', 'pipe', 'ignore'],
      env: { PATH: process.env['PATH'] ?? '/usr/sbin:/usr/bin:/sbin:/bin' },
    });
    const reader = new UdhcpcReader();
    this.#child.stdout?.setEncoding('latin1').on('data', (text: string) => {
      for (const event of reader.read(text)) if (!this.#ended) options.onEvent(event);
    });
    this.#child.on('error', () => this.#end());
    this.#child.on('close', () => this.#end());
  }

  /** Releases the lease, if there is one, and waits for the client to exit. */
  async release(): Promise<void> {
    if (this.#ended) return;
    this.#ended = true;
    this.#child.kill('SIGTERM');
    await Promise.race([once(this.#child, 'close'), sleep(this.#options.clock, RELEASE_TIMEOUT_MS)]);
    this.#child.kill('SIGKILL');
  }

  /** Kills the client without releasing its lease, because our own client may hold the same one. */
  [Symbol.dispose](): void {
    this.#ended = true;
    this.#child.kill('SIGKILL');
  }

  #end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#options.onEnd();
  }
}
