// What the hosts have last reported about this home's jobs.
import type { Job } from '../../../job/core/job.ts';
import type { GuestView } from '../../../../common/model/job/guest.ts';

export interface HostReport extends GuestView {
  readonly atMs: number;
  /** The percentage of one CPU used since the previous report. Missing in the first report. */
  readonly cpuPercent?: number;
}

/** The key is the job id. Only the host watch changes them. */
export type HostReports = ReadonlyMap<string, HostReport>;

export function reportAt(atMs: number, view: GuestView, before: HostReport | undefined): HostReport {
  if (before === undefined || atMs <= before.atMs) return { ...view, atMs };
  return { ...view, atMs, cpuPercent: (100 * Math.max(0, view.cpuMs - before.cpuMs)) / (atMs - before.atMs) };
}

/** Finds the job's current copy in a host's list of guests. */
export function currentCopyIn(views: readonly GuestView[], { id, generation }: Job): GuestView | undefined {
  return views.find(({ ref }) => ref.id === id && ref.generation === generation);
}
