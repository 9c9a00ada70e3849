// An ordinary process on the home of a MoveRoom, with the behaviour of the capture program that holds it.
import { sleep } from '#runtime/common/base/clock.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { CaptureOps } from '#runtime/jobs/home/core/capture-ops.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from './move-room.ts';
import { jobsIn, startRequest } from './start-request.ts';
import { killable } from './wire.ts';
import { captureOf, hasEnded } from '#runtime/jobs/job/core/job-state.ts';

const STEP_MS = 100;

export class MemoryProcess {
  #agents = 0;
  readonly room = new MoveRoom({ captures: (alive) => killable(this.#opsOf(alive), alive) });
  state: 'running' | 'frozen' | 'deputy' = 'running';
  /** The signals that it has received as an ordinary process. */
  readonly heard: number[] = [];
  readonly violations: string[] = [];

  /** Does what `plumpos migrate` does with an ordinary process. It never settles if home's agent is killed. */
  async migrate(to: string): Promise<void> {
    const { home } = this.room;
    const answer = await home.start({ ...startRequest('home'), isCapture: true });
    if ('job' in answer) await home.move(answer.job, { member: this.room.member(to).host.overlay });
  }

  #opsOf(alive: () => boolean): CaptureOps {
    const isFirstAgent = this.#agents++ === 0;
    let isOurs = false;
    return {
      copy: async (job) => {
        const copy = this.#copyOf(job);
        // A restarted agent has no request for this process.
        if (copy === undefined || !isFirstAgent)
          throw new PlumpError('PLUMP_STOPPED', 'its job has ended, or the agent was restarted');
        [isOurs, this.state, copy.runs] = [true, 'frozen', false];
        void this.#outliveAgent(job, alive);
        await this.#work('the copy');
        return { argv: ['awk'], cwd: '/', ageMs: 5000 };
      },
      handOver: async (job) => {
        await this.#work('the hand-over', () => isOurs && this.#handOver(job));
        while (this.state === 'frozen') await sleep(this.room.clock, STEP_MS);
        if (this.state !== 'deputy') throw new PlumpError('PLUMP_SYSTEM', 'it has not become the deputy');
      },
      release: async (job) => void (isOurs && this.#resume(job)),
      signal: async (_job, signal) => void this.heard.push(signal),
    };
  }

  async #work(what: string, effect: () => unknown = () => {}): Promise<void> {
    this.room.point(`${what} begins`);
    await sleep(this.room.clock, STEP_MS);
    effect();
    this.room.point(`${what} has finished`);
  }

  /** When its input ends, the capture program finishes or abandons the capture as the journal says. */
  async #outliveAgent(job: Job, alive: () => boolean): Promise<void> {
    while (alive() && this.state === 'frozen') await sleep(this.room.clock, STEP_MS);
    if (this.#isCommitted(job)) this.#handOver(job);
    else this.#resume(job);
  }

  #isCommitted({ id }: Job): boolean {
    return jobsIn(this.room.journal).some((job) => job.id === id && captureOf(job) === 'decided' && !hasEnded(job));
  }

  #handOver(job: Job): void {
    const copy = this.#copyOf(job);
    if (this.state !== 'frozen') return;
    if (copy === undefined) return this.#resume(job);
    if (!jobsIn(this.room.journal).some((each) => captureOf(each) === 'decided'))
      this.violations.push('it became the deputy before the commit');
    [this.state, copy.runs] = ['deputy', true];
  }

  #resume(job: Job): void {
    const copy = this.#copyOf(job);
    if (this.state !== 'frozen') return;
    if (copy !== undefined && this.#isCommitted(job)) this.violations.push('the original ran after the commit');
    copy?.life.end();
    this.state = 'running';
  }

  #copyOf({ id }: Job) {
    return [...this.room.member('home').host.guests.values()].find(
      ({ ref, state }) => ref.id === id && state !== 'over',
    );
  }
}
