// Injects the faults of `plumpos soak migrate` into a lab, repairs them, and notes which jobs they may end.
import { KILL_RELAY, killAgent, killCriu } from '../../helpers/lab/agents.ts';
import type { LabUnderTest } from '../../helpers/lab/lab.ts';
import type { LiveJob } from './live-job.ts';
import type { Fault, Setting } from './plan.ts';

const START_TRIES = 3;
const REJOIN_SECONDS = 900;

export class Injector {
  readonly #lab: LabUnderTest;
  readonly #setting: Setting;
  readonly #jobs: ReadonlySet<LiveJob>;
  #outage: Fault | undefined;
  /** Resolves when the jobs know of every fault that has hit them so far. */
  attributed: Promise<unknown> = Promise.resolve();

  constructor(lab: LabUnderTest, setting: Setting, jobs: ReadonlySet<LiveJob>) {
    this.#lab = lab;
    this.#setting = setting;
    this.#jobs = jobs;
  }

  /** Whether a migration between these members could only wait for the end of an outage. */
  isBlocked(from: string, to: string): boolean {
    if (this.#outage === undefined) return false;
    const { member } = this.#outage;
    const other = this.#outage.kind === 'cut' ? this.#outage.other : undefined;
    const ends = [from, to];
    return ends.includes(member) && (other === undefined || [this.#setting.stage.home, ...ends].includes(other));
  }

  /** Injects a fault, and resolves once it has been repaired. @returns false if it found nothing to hit */
  async inject(fault: Fault): Promise<boolean> {
    const { member } = fault;
    if (fault.kind === 'dumpingCriu' || fault.kind === 'restoringCriu')
      return await this.#attribute(this.#killCriu(fault));
    if (!('seconds' in fault)) {
      const script = fault.kind === 'agent' ? killAgent(member === this.#setting.stage.home) : KILL_RELAY;
      return (await this.#lab.exec(member, ['sh', '-c', script])).status === 0;
    }
    this.#outage = fault;
    if (fault.kind === 'cut') await this.#lab.ok('cut', member, ...(fault.other === undefined ? [] : [fault.other]));
    else await this.#attribute(this.#cutPower(member));
    await this.#lab.pause(fault.seconds * 1000);
    await (fault.kind === 'cut' ? this.#lab.ok('mend') : this.#switchOn(member));
    this.#outage = undefined;
    return true;
  }

  #attribute<T>(work: Promise<T>): Promise<T> {
    this.attributed = Promise.allSettled([this.attributed, work]).then(() => {});
    return work;
  }

  async #killCriu({ kind, member, afterMs }: Extract<Fault, { afterMs: number }>): Promise<boolean> {
    const id = await killCriu(this.#lab, member, {
      command: kind === 'dumpingCriu' ? 'dump' : 'restore',
      afterSeconds: afterMs / 1000,
      waitSeconds: this.#setting.pace.criuWaitSeconds,
    });
    const job = [...this.#jobs].find((candidate) => candidate.id === id);
    job?.story.push(`its ${kind === 'dumpingCriu' ? 'dumping' : 'restoring'} CRIU was killed`);
    if (kind === 'dumpingCriu') job?.losesDumpingCriu();
    return id !== undefined;
  }

  /** Looks at the jobs before and after, because they keep moving while the lab cuts the power. */
  async #cutPower(member: string): Promise<void> {
    const exposed = () => [...this.#jobs].filter((job) => job.mayBeOn(member));
    const before = exposed();
    await this.#lab.ok('kill', member);
    for (const job of new Set([...before, ...exposed()])) job.hostLosesPower(member);
  }

  /** `lab start` can time out on a busy host while the machine boots, so a running one is awaited. */
  async #switchOn(member: string): Promise<void> {
    const lab = this.#lab;
    for (let tries = 1; ; tries++) {
      const { status, stderr } = await lab.run(['start', member]);
      if (status === 0) return;
      if ((await lab.list()).find(({ name }) => name === member)?.state === 'running') break;
      if (tries === START_TRIES) throw new Error(`starting ${member} failed ${START_TRIES} times: ${stderr}`);
    }
    const states = () => lab.states(this.#setting.stage.home).catch((): string[] => []);
    await lab.until(states, (seen) => seen.includes(`${member} alive`), REJOIN_SECONDS);
  }
}

/** Describes a fault for the progress log. */
export function faultText(fault: Fault): string {
  const { kind, member } = fault;
  if (fault.kind === 'cut') return `${member} cut off from ${fault.other ?? 'all'} for ${fault.seconds} s`;
  if ('seconds' in fault) return `${member} without power for ${fault.seconds} s`;
  if ('afterMs' in fault) return `${kind.replace('Criu', ' CRIU')} of ${member} killed after ${fault.afterMs} ms`;
  return `${kind} of ${member} killed`;
}
