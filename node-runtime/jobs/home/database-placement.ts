// Keeps all jobs that use one SQLite database in WAL mode on one member.
import { textOf } from '../../common/base/byte-text.ts';
import type { Job, JobOptions } from '../job/core/job.ts';
import { hasEnded } from '../job/core/job-state.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { isaObstacle } from '../../common/model/cpu/isa-level.ts';
import { sameCpuObstacle } from '../../common/model/cpu/same-cpu.ts';
import { maskAllows } from './core/job-mask.ts';
import { WAL_REASON } from '../../common/model/obstacles/job-kinds.ts';
import { obstacle, type Obstacle } from '../../common/model/obstacles/obstacle.ts';
import type { HomeNeeds } from './home-needs.ts';

/** Where a job that uses a database runs: at home, or on the member with this overlay address. */
type DatabaseHost = 'home' | readonly string[];

/** Knows where the jobs that use a database run. Elsewhere, a job would get SQLite's locking error. */
export class DatabaseUsers {
  readonly #jobs: () => readonly Job[];
  /** The databases of requests that are not jobs yet. */
  readonly #starting = new Set<{ readonly databases: readonly string[]; readonly where: DatabaseHost }>();

  constructor(jobs: () => readonly Job[]) {
    this.#jobs = jobs;
  }

  hostOf(databases: readonly string[]): DatabaseHost | undefined {
    const live = this.#jobs().filter((job) => !hasEnded(job));
    const users = live.map(({ options }) => ({ databases: options.databases ?? [], where: options.where }));
    const first = [...users, ...this.#starting].find((user) => user.databases.some((file) => databases.includes(file)));
    return first?.where === 'best' ? 'home' : first?.where;
  }

  /** Makes {@link hostOf} count a request while it is queued or starting. */
  reserve(databases: readonly string[], where: DatabaseHost): Disposable {
    const entry = { databases, where };
    this.#starting.add(entry);
    return { [Symbol.dispose]: () => this.#starting.delete(entry) };
  }
}

/** The placement of a job that uses such a database. It replaces the user's own. */
export interface DatabasePlacement {
  readonly options: { readonly where: DatabaseHost; readonly nomig?: true; readonly databases: readonly string[] };
  readonly used: readonly Obstacle[];
  /** Tells the user that the job does not run where they asked. */
  readonly note: string | undefined;
}

/**
 * A job joins the other users of its databases. The first one runs at home, unless the user has sent it away and no
 * program at home has the database open. Returns undefined if the job has no such database.
 */
export function placeWithDatabases(
  users: Pick<DatabaseUsers, 'hostOf'>,
  members: readonly NodeView[],
  { databases }: Pick<HomeNeeds, 'databases'>,
  options: Pick<JobOptions, 'where' | 'mask' | 'sameCpu' | 'isa'>,
): DatabasePlacement | undefined {
  const paths = databases.map(({ path }) => path);
  if (paths.length === 0) return undefined;
  const allowed = allowedMembers(members, options);
  const own = members.find(({ self }) => self);
  const suits = (member: NodeView) =>
    isaObstacle(options.isa, member) === undefined &&
    (options.sameCpu !== true || sameCpuObstacle(own, member) === undefined);
  const isAtHome = allowed.some(({ self }) => self) || databases.some(({ isOpen }) => isOpen);
  const first = isAtHome ? undefined : (allowed.find(suits) ?? allowed[0]);
  const where = users.hostOf(paths) ?? (first === undefined ? 'home' : [first.overlay]);
  const host = members.find(({ self, overlay }) => (where === 'home' ? self : where.includes(overlay)));
  const isAsAsked = host !== undefined && allowed.includes(host);
  return {
    options: { where, databases: paths, ...(where === 'home' ? {} : { nomig: true }) },
    used: where === 'home' ? paths.map((path) => obstacle('home-database', { path })) : [],
    note: isAsAsked
      ? undefined
      : `the job runs on ${host?.name}, where ${textOf(paths[0] ?? '')} is open: ${WAL_REASON}`,
  };
}

/** The live members that the user's options allow. */
export function allowedMembers(
  members: readonly NodeView[],
  { where, mask }: Pick<JobOptions, 'where' | 'mask'>,
): NodeView[] {
  return members.filter(({ self, overlay, number, state }) => {
    if (where === 'home') return self;
    const isNamed = where === 'best' || where.includes(overlay);
    return isNamed && (self || state === 'alive') && (mask?.filter !== true || maskAllows(mask, number));
  });
}
