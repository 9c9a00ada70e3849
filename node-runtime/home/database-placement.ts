// Keeps all jobs that use one SQLite database in WAL mode on one member.
import { textOf } from '../base/byte-text.ts';
import type { JobOptions } from '../job/core/job.ts';
import type { UnfollowedMount } from '../model/guest-ops.ts';
import type { NodeView } from '../model/member.ts';
import { maskAllows } from './core/job-mask.ts';
import { type HomeNeeds, WAL_REASON } from './home-needs.ts';
import type { DatabaseHost, SharedFiles } from './shared-files.ts';

/** The placement of a job that uses such a database. It replaces the user's own. */
export interface DatabasePlacement {
  readonly options: { readonly where: DatabaseHost; readonly nomig?: true; readonly databases: readonly string[] };
  readonly used: readonly UnfollowedMount[];
  /** Tells the user that the job does not run where they asked. */
  readonly note: string | undefined;
}

/**
 * A job joins the other users of its databases. The first one runs at home, unless the user has sent it away and no
 * program at home has the database open. Returns undefined if the job has no such database.
 */
export function placeWithDatabases(
  { shared, members }: { readonly shared: Pick<SharedFiles, 'hostOf'>; readonly members: readonly NodeView[] },
  { databases }: Pick<HomeNeeds, 'databases'>,
  options: Pick<JobOptions, 'where' | 'mask'>,
): DatabasePlacement | undefined {
  const paths = databases.map(({ path }) => path);
  if (paths.length === 0) return undefined;
  const allowed = allowedMembers(members, options);
  const first = allowed.some(({ self }) => self) || databases.some(({ isOpen }) => isOpen) ? undefined : allowed[0];
  const where = shared.hostOf(paths) ?? (first === undefined ? 'home' : [first.overlay]);
  const host = members.find(({ self, overlay }) => (where === 'home' ? self : where.includes(overlay)));
  const isAsAsked = host !== undefined && allowed.includes(host);
  return {
    options: { where, databases: paths, ...(where === 'home' ? {} : { nomig: true }) },
    used: where === 'home' ? paths.map((path) => ({ path, reason: WAL_REASON })) : [],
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
