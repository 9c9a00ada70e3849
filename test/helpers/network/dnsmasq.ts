// Runs a real dnsmasq as the DHCP server of a test LAN.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import type { LanHost } from './lan.ts';
import { testTools } from '../common/test-tools.ts';

/** A dnsmasq process on one host. Disposing of it kills it at once, which simulates a power failure. */
export class Dnsmasq implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #directory: string;
  /** Everything that it has logged. */
  log = '';

  private constructor(child: ChildProcess, directory: string) {
    this.#child = child;
    this.#directory = directory;
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.log += text;
    });
  }

  /** Starts dnsmasq with an empty lease file. Options are written as in its configuration file. */
  static async start(host: LanHost, options: readonly string[]): Promise<Dnsmasq> {
    const tools = await testTools('vm');
    const { file, args } = tools.command('dnsmasq');
    const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-dnsmasq-'));
    const fixed = ['port=0', 'no-daemon', 'log-dhcp', 'no-ping', 'user=root', 'bind-dynamic', 'dhcp-authoritative'];
    const all = [
      '--conf-file=/dev/null',
      '--pid-file=',
      `--dhcp-leasefile=${directory}/leases`,
      ...[...fixed, ...options].map((option) => `--${option}`),
    ];
    const [program, ...programArgs] = endsWithUs([file, ...args, ...all], 'KILL');
    const child = host.namespace.run(() => spawn(program, programArgs, { stdio: ['ignore', 'ignore', 'pipe'] }));
    const server = new Dnsmasq(child, directory);
    await server.waitForLog(/DHCP, (IP range|sockets bound|static leases)/);
    return server;
  }

  /** Waits until the log matches the pattern. */
  async waitForLog(pattern: RegExp): Promise<void> {
    while (!pattern.test(this.log)) {
      if (this.#child.exitCode !== null || this.#child.signalCode !== null)
        throw new Error(`dnsmasq ended: ${this.log}`);
      await once(this.#child.stderr as NonNullable<ChildProcess['stderr']>, 'data');
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode === null && this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
