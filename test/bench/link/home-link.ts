// Limits the link of a benchmark's home, and counts what passes it.
import type { Head, HeadsLab } from '../heads-lab.ts';

/** Hosts do not cache a file that has just changed, so a benchmark waits this long after it has written one. */
export const SETTLE_MS = 3000;

export class HomeLink {
  readonly heads: HeadsLab;
  readonly #limits: string;

  /** @param limits as for `lab link` */
  constructor(heads: HeadsLab, limits: string) {
    this.heads = heads;
    this.#limits = limits;
  }

  /** The link is slow until the result is disposed. */
  async slowDown(): Promise<AsyncDisposable> {
    const { lab, home } = this.heads;
    await lab.ok('link', this.#limits, home.name);
    return { [Symbol.asyncDispose]: async () => void (await lab.ok('link', 'full', home.name)) };
  }

  /** Runs a script as alice, in her directory `bench`. */
  atHome(script: string): Promise<string> {
    return this.heads.as(this.heads.home.name, `cd bench && ${script}`);
  }

  /** Runs a job on each of the hosts at once. @throws unless each prints what is expected */
  async runOn(hosts: readonly Head[], command: string, expected: string): Promise<void> {
    const run = async ({ name }: Head) => {
      const output = await this.atHome(`plumpos run --on ${name} ${command}`);
      if (output !== expected) throw new Error(`${command} on ${name} printed '${output}' instead of '${expected}'`);
    };
    await Promise.all(hosts.map(run));
  }

  /** Returns the megabytes that home's NIC has sent during the work, with all headers and retransmissions. */
  async sentMB(work: () => Promise<unknown>): Promise<number> {
    const { lab, home } = this.heads;
    const sent = async () => Number(await lab.on(home.name, 'cat', '/sys/class/net/eth0/statistics/tx_bytes'));
    const before = await sent();
    await work();
    return ((await sent()) - before) / 1e6;
  }
}
