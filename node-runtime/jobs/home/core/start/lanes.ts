// The lanes that hosts keep for this home's next jobs. See "Lanes" in docs/internals/migration.md.
import { addressOf, type Job, refOf, type StaleCopy } from '../../../job/core/job.ts';
import { type GuestExit, laneRef, MAX_LANE_IDLE_MS } from '../../../../common/model/job/guest.ts';
import { type JobSpec, type JobUser, userKey } from '../../../../common/model/job/job-spec.ts';
import type { HomeDeps } from '../home-deps.ts';
import type { Ended, JobHook } from '../hooks.ts';
import type { JobTable } from '../job-table.ts';
import { type RetryDeps, tryThenRetryInBackground } from '../retry.ts';

interface Deps extends RetryDeps, Pick<HomeDeps, 'self' | 'host' | 'kernel' | 'newToken' | 'settings'> {
  readonly table: JobTable;
  /** Whether the member is alive and not suspect. */
  isAlive(member: string): boolean;
}

/** What a job passes on to the next job of its user on that host. */
export interface Lane {
  /** The ID that the next job gets. */
  readonly id: string;
  /** It stays routed to the member. It is undefined with `--net host`. */
  readonly address: string | undefined;
  readonly member: string;
  readonly user: JobUser;
  /** The jobs that can use the lane have this key. */
  readonly key: string;
  /** Its sandbox has home's files without a file server. */
  readonly isLocal: boolean;
  /** When its last job ended, on the monotonic clock. */
  readonly since: number;
  /** `proposed` until home asks the host, and `offered` until the host answers. */
  state: 'proposed' | 'offered' | 'kept' | 'refused';
  /** Called with the host's answer. */
  onAnswer?: () => void;
}

/** What decides which lanes a new job can use. */
interface LaneNeed {
  readonly spec: Pick<JobSpec, 'user' | 'ownResolver'>;
  readonly hostNetwork: boolean;
}

const CHECK_INTERVAL_MS = 500;
/** How long a job waits for the answer about a lane before it starts in a new one. */
const ANSWER_TIMEOUT_MS = 1000;

/** A lane holds no slot, so it keeps no other job waiting. The journal does not store lanes. */
export class Lanes implements JobHook {
  readonly #home: Deps;
  /** The lanes that no job has taken, oldest first. */
  readonly #idle = new Set<Lane>();
  /** The lane that each ended job has left, and the one that each new job has taken and not used yet. */
  readonly #left = new WeakMap<Job, Lane>();
  readonly #taken = new WeakMap<Job, Lane>();
  #isCheckDue = false;

  constructor(home: Deps) {
    this.#home = home;
  }

  /** The addresses that no new job may be given. */
  addresses(): string[] {
    return [...this.#idle].flatMap(({ address }) => address ?? []);
  }

  /** Releases the addresses of the previous agent's lanes. */
  async recover(): Promise<void> {
    await Promise.all((await this.#home.kernel.addresses()).map((address) => this.#release(address)));
  }

  /** A job that has migrated or has published a port leaves no lane. */
  ended(job: Job, { isClean }: Ended): void {
    const { clock, newToken } = this.#home;
    const { host: member, spec, local } = job;
    this.#abandon(job);
    const isPlain = job.lastGeneration === 1 && job.options.publish.length === 0 && spec.user.uid !== 0;
    if (!isClean || !isPlain || job.generation === 0 || this.#keepMs() === 0) return;
    const [id, key] = [newToken().slice(0, 8), keyOf(member, spec, spec.network === 'host')];
    const facts = { id, key, member, address: addressOf(job), user: spec.user, isLocal: local, since: clock.now() };
    const lane: Lane = { ...facts, state: 'proposed' };
    this.#idle.add(lane);
    this.#left.set(job, lane);
    this.#checkLater();
  }

  /** Whether the address of this ended job has passed to a lane, which then releases it. */
  hasAddressOf(job: Job): boolean {
    return this.#left.has(job);
  }

  /** Discards a copy, and asks its host to keep the lane if the job has left one. */
  async discard(job: Job, { member, generation }: StaleCopy): Promise<GuestExit> {
    const { host, self } = this.#home;
    const [ref, lane, keepMs] = [refOf(self, job, generation), this.#left.get(job), this.#keepMs()];
    if (lane?.state !== 'proposed' || !this.#idle.has(lane) || keepMs === 0) return await host(member).discard(ref);
    lane.state = 'offered';
    let exit: GuestExit | undefined;
    try {
      return (exit = await host(member).discard(ref, { id: lane.id, keepMs }));
    } finally {
      lane.state = exit?.isLaneKept === true ? 'kept' : 'refused';
      if (!this.#idle.has(lane)) this.#closeOnHost(lane);
      else if (lane.state === 'refused') void this.#close(lane);
      lane.onAnswer?.();
    }
  }

  /** Returns the job's oldest lane on the member, which is the likeliest to have its sandbox ready. */
  find(member: string, need: LaneNeed): Lane | undefined {
    return this.#lanesFor(member, need).find((lane) => lane.state === 'kept' && !this.#isOver(lane));
  }

  /**
   * A host that has yet to answer about several lanes is busy, and a new lane would only add to its work. This then waits
   * for one of the answers. No job may get the address before that, because the previous job may have used it.
   */
  async untilAnswered(member: string, need: LaneNeed): Promise<void> {
    const lanes = this.#lanesFor(member, need);
    const [lane, another] = lanes.filter(({ state, onAnswer }) => state === 'offered' && onAnswer === undefined);
    if (lane === undefined || another === undefined || lanes.some(({ state }) => state === 'kept')) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    using _timer = this.#home.clock.after(ANSWER_TIMEOUT_MS, resolve);
    lane.onAnswer = resolve;
    await promise;
  }

  #lanesFor(member: string, { spec, hostNetwork }: LaneNeed): Lane[] {
    const key = keyOf(member, spec, hostNetwork);
    return [...this.#idle].filter((lane) => lane.key === key && this.#home.table.known(lane.id) === undefined);
  }

  /** Records that the job has got the lane's ID and address. */
  take(lane: Lane, job: Job): void {
    this.#idle.delete(lane);
    this.#taken.set(job, lane);
  }

  /** Returns whether the host that was just chosen has a lane for the job. Only the first choice can have one. */
  use(job: Job): boolean {
    const isThere = this.#taken.get(job)?.member === job.host;
    if (isThere) this.#taken.delete(job);
    else this.#abandon(job);
    return isThere;
  }

  /** Closes the lanes that have needed this access to home's files. */
  withdrawn(member: string, user: JobUser): void {
    const key = userKey(member, user);
    void this.closeWhere((lane) => !lane.isLocal && userKey(lane.member, lane.user) === key);
  }

  /** Resolves when their addresses are released. It does not wait for the hosts. */
  async closeWhere(isChosen: (lane: Lane) => boolean): Promise<void> {
    await Promise.all([...this.#idle].filter(isChosen).map((lane) => this.#close(lane)));
  }

  async #close(lane: Lane): Promise<void> {
    if (!this.#idle.delete(lane)) return;
    this.#closeOnHost(lane);
    if (lane.address !== undefined) await this.#release(lane.address);
  }

  /** Leaves the route alone if a job or lane has the address by now. A job is in the table before it gets its route. */
  #release(address: string): Promise<void> {
    const { table, kernel } = this.#home;
    const isUsed = () => this.addresses().includes(address) || table.usesAddress(address);
    return tryThenRetryInBackground(this.#home, async () => {
      if (!isUsed()) await kernel.release('', address, []);
    });
  }

  /** The job keeps the address. */
  #abandon(job: Job): void {
    const lane = this.#taken.get(job);
    this.#taken.delete(job);
    if (lane !== undefined) this.#closeOnHost(lane);
  }

  /** A host that misses this closes the lane when its time is over. */
  #closeOnHost(lane: Lane): void {
    const { host, self } = this.#home;
    if (lane.state !== 'kept') return;
    host(lane.member)
      .discard(laneRef(self, lane))
      .catch(() => {});
  }

  #keepMs(): number {
    return Math.min(this.#home.settings().lingerMs, MAX_LANE_IDLE_MS);
  }

  #isOver({ since, member }: Lane): boolean {
    return this.#home.clock.now() - since >= this.#keepMs() || !this.#home.isAlive(member);
  }

  #checkLater(): void {
    if (this.#isCheckDue || this.#idle.size === 0 || this.#home.stop.aborted) return;
    this.#isCheckDue = true;
    this.#home.clock.after(CHECK_INTERVAL_MS, () => {
      this.#isCheckDue = false;
      if (!this.#home.stop.aborted) void this.closeWhere((lane) => this.#isOver(lane));
      this.#checkLater();
    });
  }
}

function keyOf(member: string, spec: LaneNeed['spec'], hostNetwork: boolean): string {
  return `${userKey(member, spec.user)}/${hostNetwork}/${spec.ownResolver === true}`;
}
