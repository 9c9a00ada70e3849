// Converts a job of this home that starts without a slot into the facts by which the balancer places it.
import { maskAllows } from '../../jobs/home/core/job-mask.ts';
import type { Job } from '../../jobs/job/core/job.ts';
import { hasCores } from '../../common/model/job/job-spec.ts';
import type { Handle } from '../../common/model/member/load-message.ts';
import type { NewJob } from './core/queue/starter.ts';
import type { MemberBook } from './member-book.ts';

/** @param ownCpus stands for `--cores all`, because the host is not known yet */
export function newJobFacts(
  { options, batchBars = [] }: Job,
  memoryBytes: number,
  ownCpus: number,
  book: MemberBook,
): NewJob {
  const { where, hints, mask, sameCpu, cores } = options;
  const barred = batchBars.map(({ kind }) => kind);
  const unreserved = hints?.includes('iojob') === true ? 25 : 100;
  const mayBeOn = (member: Handle) => {
    const view = book.viewOf(member);
    return (
      (typeof where !== 'object' || where.includes(view?.overlay ?? '')) &&
      (view === undefined || hasCores(view, cores)) &&
      book.runs(member, options) &&
      book.serves(member, book.self) &&
      (sameCpu !== true || book.hasSameCpu(member, book.self)) &&
      !book.hasKind(member, barred) &&
      maskAllows(mask, view?.number)
    );
  };
  const weight = cores === undefined ? unreserved : 100 * (cores === 'all' ? ownCpus : cores);
  return { weight, memoryMB: Math.ceil(memoryBytes / 2 ** 20), mayBeOn };
}
