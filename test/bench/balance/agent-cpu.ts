// Measures the share of its machine's CPU that the agent of each head uses.
import type { LabUnderTest } from '../../helpers/lab/lab.ts';

/** The indexes of utime, stime, cutime and cstime in /proc/PID/stat, counted from the field after the name. */
const TIMES = [11, 12, 13, 14];

export class AgentCpu {
  readonly #lab: LabUnderTest;
  readonly #agents: readonly { readonly name: string; readonly pid: string }[];

  private constructor(lab: LabUnderTest, agents: readonly { name: string; pid: string }[]) {
    this.#lab = lab;
    this.#agents = agents;
  }

  static async of(lab: LabUnderTest, heads: readonly string[]): Promise<AgentCpu> {
    const pidOn = (name: string) => lab.on(name, 'systemctl', 'show', '--property=MainPID', '--value', 'plumpos');
    return new AgentCpu(lab, await Promise.all(heads.map(async (name) => ({ name, pid: await pidOn(name) }))));
  }

  /** Returns the result of the work, and the percentage of a CPU that each agent and its children used meanwhile. */
  async during<T>(work: () => Promise<T>): Promise<[T, number[]]> {
    const before = await this.#read();
    const result = await work();
    const after = await this.#read();
    // A tick is a hundredth of a second, so ticks per second are a percentage.
    return [
      result,
      after.map(({ ticks, atS }, k) => (ticks - (before[k]?.ticks ?? 0)) / (atS - (before[k]?.atS ?? 0))),
    ];
  }

  #read(): Promise<{ ticks: number; atS: number }[]> {
    return Promise.all(
      this.#agents.map(async ({ name, pid }) => {
        const text = await this.#lab.on(name, 'cat', '/proc/uptime', `/proc/${pid}/stat`);
        const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
        return { ticks: TIMES.reduce((sum, at) => sum + Number(fields[at]), 0), atS: Number.parseFloat(text) };
      }),
    );
  }
}
