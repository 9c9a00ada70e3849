// Drives `plumpos soak balance`: starts the arriving jobs, and collects moves, idle times and verdicts.
import { setTimeout as wait } from 'node:timers/promises';
import type { JobView } from '#runtime/common/model/job/job.ts';
import type { LabUnderTest } from '../../helpers/lab/lab.ts';
import { JobsOnHead } from '../migrate/jobs-on-head.ts';
import type { JobPlan } from '../migrate/kinds.ts';
import { EMULATED } from '../migrate/pace.ts';
import { judge } from '../migrate/verdict.ts';
import { arrivals } from './arrivals.ts';
import { type Busy, IdleWatch } from './idle-watch.ts';
import type { Move, Tally } from './report.ts';

/** The number of CPUs by member name. */
type Cpus = ReadonlyMap<string, number>;

const POLL_INTERVAL_MS = 500;
/** Interval for fetching events, of which the agent stores only the last 1000. */
const EVENT_POLL_S = 60;
/** A job that is still running this long after the last start counts as lost. */
const DRAIN_TIMEOUT_S = 900;

export interface MixOptions {
  readonly home: string;
  readonly seed: number;
  /** How long to keep starting jobs. */
  readonly seconds: number;
  /** Maximum number of concurrent jobs. */
  readonly jobs: number;
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

/** Runs a changing mix of jobs from one head. Only the balancer moves them. */
export class Mix {
  readonly tally: Tally = { moves: [], verdicts: [], idle: new IdleWatch() };
  readonly #lab: LabUnderTest;
  readonly #options: MixOptions;
  readonly #head: JobsOnHead;
  readonly #live = new Map<string, JobPlan>();
  readonly #ended = new Set<string>();
  readonly #startMs = performance.now();
  #seq = 0;
  #eventsAt = 0;

  constructor(lab: LabUnderTest, options: MixOptions) {
    this.#lab = lab;
    this.#options = options;
    this.#head = new JobsOnHead(lab, options.home, EMULATED.tickSeconds);
  }

  async run(): Promise<void> {
    const { home, seed, seconds, jobs: maxJobs, signal } = this.#options;
    await this.#head.prepare();
    this.#seq = (await this.#lab.events(home)).at(-1)?.seq ?? 0;
    const cpus: Cpus = new Map((await this.#lab.nodes(home)).map((node) => [node.name, node.cpus]));
    const end = this.#now() + seconds;
    const upcoming = arrivals(seed);
    let next = upcoming.next().value;
    let due = this.#now() + next.afterS;
    for (;;) {
      const now = this.#now();
      if (now < end && now >= due) {
        for (const plan of next.jobs) if (this.#live.size < maxJobs) this.#start(plan);
        next = upcoming.next().value;
        due = now + next.afterS;
      }
      await this.#poll(cpus);
      if (now >= this.#eventsAt + EVENT_POLL_S) await this.#fetchEvents();
      if ((now >= end && this.#live.size === 0) || now >= end + DRAIN_TIMEOUT_S) break;
      await wait(POLL_INTERVAL_MS, undefined, { signal });
    }
    for (const id of this.#live.keys()) await this.#recordVerdict(id);
    await this.#fetchEvents();
  }

  #now(): number {
    return (performance.now() - this.#startMs) / 1000;
  }

  #start(plan: JobPlan): void {
    this.#live.set(plan.id, plan);
    this.#options.say(`${plan.id}: ${plan.kind}, counts to ${plan.ticks}, ${plan.where}`);
    const noteEnd = () => this.#ended.add(plan.id);
    this.#head.run(plan).then(noteEnd, noteEnd);
  }

  async #poll(cpus: Cpus): Promise<void> {
    this.tally.idle.record(this.#now(), busyOn(cpus, this.#live, await this.#head.jobs()));
    for (const id of this.#ended) if (this.#live.has(id)) await this.#recordVerdict(id);
  }

  async #recordVerdict(id: string): Promise<void> {
    const plan = this.#live.get(id) as JobPlan;
    this.#live.delete(id);
    const verdict = judge(plan, { ...(await this.#head.output(plan)), killedHosts: [] });
    this.tally.verdicts.push(verdict);
    this.#options.say(`${id}: ${verdict.fate}${'why' in verdict ? `: ${verdict.why}` : ''}`);
  }

  async #fetchEvents(): Promise<void> {
    this.#eventsAt = this.#now();
    for (const { seq, type, time, text, fields } of await this.#lab.events(this.#options.home, this.#seq)) {
      this.#seq = seq;
      if (type !== 'job.moved') continue;
      const { id, totalMs, why } = fields as unknown as Pick<Move, 'id' | 'totalMs' | 'why'>;
      this.tally.moves.push({ id, at: Date.parse(time), totalMs, ...(why === undefined ? {} : { why }) });
      this.#options.say(text);
    }
  }
}

/** Counts the CPU-bound jobs of each member. */
export function busyOn(
  cpus: Cpus,
  live: ReadonlyMap<string, JobPlan>,
  jobs: ReadonlyMap<string, JobView>,
): Map<string, Busy> {
  const computing = [...jobs].flatMap(([id, job]) => (live.get(id)?.kind === 'awk' ? [job] : []));
  const here = (member: string, state: string) =>
    computing.filter((job) => job.host === member && job.state === state).length;
  return new Map(
    [...cpus].map(([member, count]) => {
      return [member, { cpus: count, running: here(member, 'running'), leaving: here(member, 'moving') }];
    }),
  );
}
