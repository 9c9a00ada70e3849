// Home's file servers, routes and ports in a MoveRoom. They survive an agent restart, but not a reboot.
import type {
  GrantedAccess,
  HomeKernel,
  MountFate,
  PublishedPort,
  RouteTarget,
} from '#runtime/common/model/job/guest-ops.ts';
import type { JobUser } from '#runtime/common/model/job/job-spec.ts';
import { jobSpec } from '../job-spec.ts';

export class MemoryKernel implements HomeKernel {
  /** The key is `uid member`. Fenced access has no entry. */
  readonly access = new Map<string, 'granted'>();
  /** The ids of the fenced jobs. */
  readonly restrictions = new Map<string, readonly string[]>();
  /** The members without access that keep their caches. */
  readonly resting = new Set<string>();
  /** By address. */
  readonly routes = new Map<string, string>();
  /** The state of each mount point that home has unmounted. */
  readonly fates = new Map<string, MountFate>();
  readonly ports = new Map<string, readonly PublishedPort[]>();
  /** Frees the locks that a member holds, or those of some jobs there. */
  readonly #expire: (member: string, jobs?: readonly string[]) => void;

  constructor(expire: (member: string, jobs?: readonly string[]) => void) {
    this.#expire = expire;
  }

  mayWrite(member: string, uid: number, job: string): boolean {
    const fencedJobs = this.restrictions.get(`${uid} ${member}`) ?? [];
    return this.access.has(`${uid} ${member}`) && !fencedJobs.includes(job);
  }

  grant(member: string, { uid }: JobUser): Promise<GrantedAccess> {
    this.access.set(`${uid} ${member}`, 'granted');
    this.resting.delete(`${uid} ${member}`);
    return Promise.resolve({
      port: 22_000,
      token: 'a'.repeat(32),
      volumes: [],
      fateOf: (path) => this.fates.get(path) ?? 'served',
      isCurrent: () => this.fates.size === 0,
    });
  }

  grants(): ReturnType<HomeKernel['grants']> {
    const keys = [...this.access.keys(), ...this.resting].map((key) => key.split(' '));
    return Promise.resolve(
      keys.map(([uid, member = '']) => ({ member, user: { ...jobSpec().user, uid: Number(uid) } })),
    );
  }

  async awaitedLocks(): Promise<ReadonlySet<string>> {
    return new Set();
  }

  lacksFuse() {
    return false;
  }

  stuckJob() {
    return { id: '', reportedAt: 0 };
  }

  restrict(member: string, { uid }: JobUser, fencedJobs: readonly string[]): Promise<void> {
    this.restrictions.set(`${uid} ${member}`, fencedJobs);
    this.#expire(member, fencedJobs);
    return Promise.resolve();
  }

  rest(member: string, { uid }: JobUser): Promise<void> {
    this.access.delete(`${uid} ${member}`);
    this.resting.add(`${uid} ${member}`);
    this.#expire(member);
    return Promise.resolve();
  }

  fence(member: string, { uid }: JobUser): Promise<void> {
    this.restrictions.delete(`${uid} ${member}`);
    this.resting.delete(`${uid} ${member}`);
    this.access.delete(`${uid} ${member}`);
    this.#expire(member);
    return Promise.resolve();
  }

  addresses(): Promise<string[]> {
    return Promise.resolve([...this.routes.keys()]);
  }

  route(address: string, to: RouteTarget): Promise<void> {
    this.routes.set(address, typeof to === 'string' ? to : to.member);
    return Promise.resolve();
  }

  publish(id: string, _address: string, ports: readonly PublishedPort[]): Promise<void> {
    if (ports.length > 0) this.ports.set(id, ports);
    return Promise.resolve();
  }

  release(id: string, address: string): Promise<void> {
    this.routes.delete(address);
    this.ports.delete(id);
    return Promise.resolve();
  }

  homeMounts(): Promise<{ followed: []; unfollowed: [] }> {
    return Promise.resolve({ followed: [], unfollowed: [] });
  }
}
