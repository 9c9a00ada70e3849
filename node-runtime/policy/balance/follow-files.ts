// Applies the traffic in /mfs to a member's jobs: one may migrate to its files, and those at their files stay.
import type { LoadFigures } from '../../common/model/member/load-figures.ts';
import type { BalanceHost } from './core/balance-host.ts';
import { filesPay, isHeldByFiles, remoteFiles } from './core/offload/file-use.ts';
import { mayLeave, MIN_WEIGHT } from './core/offload/job-choice.ts';
import type { Knobs } from './core/knobs.ts';
import { moveSeconds } from './core/offload/move-cost.ts';
import { BALANCE } from './core/settings.ts';
import type { LocalJob } from './local-job.ts';
import type { MemberBook } from './member-book.ts';

/** The member on which the jobs run. */
export interface FilesHost extends Pick<BalanceHost, 'work' | 'cpus' | 'speed' | 'moveCost' | 'outgoing'> {
  jobs(): LocalJob[];
  loadOf(member: string): { readonly figures: LoadFigures } | undefined;
}

export interface FilesContext {
  readonly self: string;
  readonly book: Pick<MemberBook, 'at'>;
  readonly knobs: Knobs;
  readonly now: number;
}

/** Keeps a job that works on this member's files from leaving for load. */
export function withFilesHold(job: LocalJob, host: Pick<FilesHost, 'moveCost'>, self: string): LocalJob {
  const { files = [] } = job.reading;
  return files.length > 0 && isHeldByFiles(files, self, host.moveCost().linkMBs) ? { ...job, resting: true } : job;
}

/**
 * Returns one job and the overlay address of its files. Such a migration has no reservation, because the job needs
 * little of a CPU. Only one runs at a time, so that the next decision sees the target's new load.
 */
export function jobForFiles(
  host: FilesHost,
  { self, book, knobs, now }: FilesContext,
): { readonly job: LocalJob; readonly to: string } | undefined {
  if (knobs.stay || knobs.quiet || host.outgoing().count > 0) return undefined;
  const here = { work: host.work(), cpus: host.cpus(), speed: host.speed() };
  for (const job of host.jobs()) {
    const use = remoteFiles(job.reading.files ?? [], self);
    const target = use && book.at(use.member);
    const there = use && host.loadOf(use.member)?.figures;
    if (use === undefined || target === undefined || there === undefined) continue;
    // The delays between migrations apply, but a low CPU use and the hint `iojob` are no reasons to stay.
    if (!mayLeave({ ...job, weight: MIN_WEIGHT, hints: [] }, 'load', now, BALANCE)) continue;
    if ((knobs.lstay && job.reading.ref.home === self) || job.mayBeOn?.(target) === false) continue;
    if ((there.blocked && job.home !== target) || there.pressed || there.freeMB - BALANCE.spareMB < job.needMB)
      continue;
    const times = { ageS: (now - job.startedMs) / 1000, moveS: moveSeconds(job.memoryMB, host.moveCost()) };
    if (filesPay({ use, weight: job.weight, ...times }, here, there)) return { job, to: use.member };
  }
  return undefined;
}
