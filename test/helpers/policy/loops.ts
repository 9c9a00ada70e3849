// Starts CPU-bound jobs in a lab and reports where they run, for tests of the balancer.

import type { JobView } from '#runtime/common/model/job/job.ts';
import { lastSeq } from '../lab/lab-events.ts';
import type { LabUnderTest } from '../lab/lab.ts';

const USER = 'alice';
/** Unless a setting or a role forbids it, the balancer starts a migration well within this time. */
export const HOLD_SECONDS = 10;

/** Endless loops that alice runs as jobs. */
export class Loops implements AsyncDisposable {
  readonly #lab: LabUnderTest;
  #pids: readonly string[] = [];

  private constructor(lab: LabUnderTest) {
    this.#lab = lab;
  }

  /** Starts `count` loops at home on the head. @param options additional options for `plumpos run`. */
  static async start(lab: LabUnderTest, count: number, options = ''): Promise<Loops> {
    const loops = new Loops(lab);
    const run = `plumpos run --home --detach ${options} -- awk 'BEGIN { for (;;) n++ }' </dev/null`;
    const { status, stdout, stderr } = await lab.as('head', USER, `for i in $(seq ${count}); do ${run} || exit; done`);
    loops.#pids = stdout.trim().split('\n');
    if (status !== 0) throw new Error(`failed to start a loop: ${stderr}`);
    return loops;
  }

  /** Returns the number of loops on each member. */
  counts(): Promise<Counts> {
    return countsOf(this.#lab);
  }

  /** Waits until the loops are distributed like this and none is migrating. @throws on timeout */
  async untilSettled(wanted: Readonly<Record<string, number>>): Promise<void> {
    const isSettled = (jobs: readonly JobView[]) =>
      jobs.every(({ state }) => state === 'running') &&
      Object.entries(wanted).every(([name, count]) => jobs.filter(({ host }) => host === name).length === count);
    await this.#lab.until(() => jobsOf(this.#lab), isSettled);
  }

  /** Watches for this many seconds, and describes the migrations that were running, completed or failed meanwhile. */
  async migrationsWithin(seconds: number): Promise<readonly string[]> {
    const seq = await lastSeq(this.#lab);
    const before = await jobsOf(this.#lab);
    const readMoving = async () => (await jobsOf(this.#lab)).filter(({ state }) => state === 'moving');
    const moving = await this.#lab.poll(readMoving, (jobs) => jobs.length > 0, seconds);
    const ended = (await this.#lab.events('head', seq)).filter(({ type }) => ['job.moved', 'job.stays'].includes(type));
    // A job runs on its target before the event of that migration is published, so the event may be an old one.
    const stayed = (await jobsOf(this.#lab)).filter(({ pid, moves }) =>
      before.some((job) => job.pid === pid && job.moves === moves),
    );
    const fresh = ended.filter(
      ({ type, fields }) => type !== 'job.moved' || !stayed.some(({ pid }) => pid === fields['pid']),
    );
    return [...moving.map(({ pid, host }) => `job ${pid} is leaving ${host}`), ...fresh.map(({ text }) => text)];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#lab.as('head', USER, `plumpos kill -9 ${this.#pids.join(' ')}`);
    await this.#lab.until(
      () => jobsOf(this.#lab),
      (jobs) => jobs.length === 0,
      120,
    );
  }
}

/**
 * Runs `count` copies of loop.awk until {@link endLoops}, and returns their combined output.
 * @param options options for `plumpos run`.
 */
export function startLoops(lab: LabUnderTest, count: number, options: string): Promise<string> {
  const run = `plumpos run ${options} -- awk -f loop.awk </dev/null >out.$i`;
  const script = `rm -f go out.*; for i in $(seq ${count}); do ${run} & done; wait; cat out.*`;
  const done = lab.as('head', USER, script);
  done.catch(() => {});
  return done.then(({ stdout }) => stdout);
}

export async function endLoops(lab: LabUnderTest): Promise<void> {
  await lab.as('head', USER, 'touch go');
}

/** Alice's jobs at their home. */
export async function jobsOf(lab: LabUnderTest, home = 'head'): Promise<readonly JobView[]> {
  return (await lab.answer(home, '/v1/jobs', { user: USER })) as JobView[];
}

/** Returns the number of jobs on a member. A migrating job counts for its source. */
export type Counts = (member: string) => number;

/** Counts alice's jobs per member. */
export async function countsOf(lab: LabUnderTest, home = 'head'): Promise<Counts> {
  const jobs = await jobsOf(lab, home);
  return (member) => jobs.filter(({ host }) => host === member).length;
}

/** The counts of these members as text, for an assertion's message. */
export function describeCounts(counts: Counts, ...names: string[]): string {
  return names.map((name) => `${name} ${counts(name)}`).join(', ');
}
