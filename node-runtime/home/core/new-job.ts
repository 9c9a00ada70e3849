import type { UnfollowedMount } from '../../model/guest-ops.ts';
import type { JobSpec } from '../../model/job-spec.ts';
import type { HomeContext } from './home-context.ts';
import type { Deputy, Job, JobOptions } from '../../job/core/job.ts';
import { pinnedReasons, staysHome, withGroupsForNfs } from './placement.ts';

/** A program somebody wants run. */
export interface StartRequest {
  readonly deputy: Deputy;
  /** Home gives it an address of its own, unless it is to use the network of home itself. */
  readonly spec: Omit<JobSpec, 'network' | 'stays'>;
  /** Mounts it uses that no other member can have, and why. */
  readonly used: readonly UnfollowedMount[];
  readonly hostNetwork: boolean;
  readonly wish: JobOptions;
  /** Aborts when the caller goes away while it waits. */
  readonly withdrawn: AbortSignal;
  /** Told when it has to wait: how many are before it. */
  tell(before: number): void;
}

/** A job that is nowhere yet. @param address gives it one of its own */
export function newJob(
  { table, newToken, clock, self }: HomeContext,
  { deputy, spec: given, used, hostNetwork, wish }: StartRequest,
  address: () => string,
): Job {
  const network = hostNetwork ? 'host' : { address: address() };
  const pinned = pinnedReasons({ ...given, network }, wish.nomig, used);
  const spec: JobSpec = { ...given, user: withGroupsForNfs(given.user), network, stays: staysHome(pinned, wish.where) };
  let id = newToken().slice(0, 8);
  while (table.get(id) !== undefined) id = newToken().slice(0, 8);
  const start = { state: 'starting', host: self, local: true, generation: 0, lastGeneration: 0, token: '' } as const;
  const rest = { cpuFlags: [], moves: 0, move: undefined, resuming: undefined, owed: [], signals: [], usedMs: 0 };
  return { id, deputy, spec, wish, pinned, startedAt: clock.wall(), ...start, ...rest, end: undefined };
}
