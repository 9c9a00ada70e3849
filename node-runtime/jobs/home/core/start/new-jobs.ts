// Creates jobs and gives them their IP addresses and lanes.
import { PlumpError } from '../../../../common/base/errors.ts';
import { retryUntil } from '../../../../common/base/poll-until.ts';
import { Addresses } from '../../../job/core/addresses.ts';
import { addressOf, type Job } from '../../../job/core/job.ts';
import { isLiving } from '../../../../common/model/member/member.ts';
import { mayBeOn } from './constraints.ts';
import type { Uses } from '../home-parts.ts';
import { newJob, type StartRequest } from './new-job.ts';

const RETRY_DELAY_MS = 200;

type Deps = Uses<
  'self' | 'clock' | 'members' | 'newToken' | 'number' | 'table' | 'hooks' | 'staleCopies' | 'lanes' | 'settings'
>;

export class NewJobs {
  readonly #home: Deps;
  readonly #addresses = new Addresses();
  /** Jobs that may not be in the table yet. Their addresses are already in use. */
  readonly pending = new Set<Job>();

  constructor(home: Deps) {
    this.#home = home;
  }

  /**
   * Ended jobs keep their addresses until their copies are removed, so this may wait for one. The caller deletes the
   * job from {@link pending} after its launch.
   * @param granted the member whose slot the job has got
   */
  async create(request: StartRequest, granted: string | undefined): Promise<Job> {
    const member = mayUseLane(request) ? (granted ?? onlyMember(this.#home, request)) : undefined;
    if (member !== undefined) await this.#home.lanes.untilAnswered(member, request);
    const isBusy = (error: unknown) => error instanceof PlumpError && error.code === 'PLUMP_BUSY';
    const poll = { clock: this.#home.clock, intervalMs: RETRY_DELAY_MS, signal: request.withdrawn };
    return await retryUntil(async () => this.#create(request, member), isBusy, poll);
  }

  #create(request: StartRequest, member: string | undefined): Job {
    const { table, hooks, lanes } = this.#home;
    request.withdrawn.throwIfAborted();
    const others = [...table.all(), ...this.pending];
    const lane = member === undefined ? undefined : lanes.find(member, request);
    const job = newJob(this.#home, request, () => this.#newAddress(request, others), lane);
    for (const hook of hooks) hook.admit?.(job, others);
    if (lane !== undefined) lanes.take(lane, job);
    this.pending.add(job);
    return job;
  }

  #newAddress({ options: { resumes }, address: preferred }: StartRequest, others: readonly Job[]): string {
    const { staleCopies, lanes, number } = this.#home;
    // A resumed job takes over the address of its predecessor.
    const isPredecessor = ({ id, options }: Job) => (options.resumes ?? id) === resumes;
    if (preferred !== undefined) void lanes.closeWhere(({ address }) => address === preferred);
    const holders = others.filter((job) => staleCopies.holdsAddress(job) && !isPredecessor(job));
    return this.#addresses.next(new Set([...holders.map(addressOf), ...lanes.addresses()]), number(), preferred);
  }
}

function mayUseLane({ isCapture, options }: StartRequest): boolean {
  return isCapture !== true && options.resumes === undefined;
}

/**
 * A start in a lane cannot pass over a member that does not answer, because the job may be running there. So it is only
 * for a member that has just granted a slot, or to which there is no alternative.
 */
function onlyMember(home: Deps, request: StartRequest): string | undefined {
  if (request.options.where === 'home' || request.hostNetwork) return home.self;
  const allowed = home.members().filter((member) => isLiving(member) && mayBeOn(home, request, member.overlay));
  return allowed.length === 1 ? allowed[0]?.overlay : undefined;
}
