// Puts a job of this home into the balancer's queue, and translates between members and the balancer's handles.
import type { CpuSlot, SlotRequest } from '../../jobs/home/core/home-deps.ts';
import type { Balancer } from './core/balancer.ts';
import type { Slot } from './core/queue/waiting-jobs.ts';
import type { MemberBook } from './member-book.ts';

/**
 * Resolves to the job's slot, or to undefined if the job has to start without one.
 * @throws the signal's reason if it aborts first
 */
export async function awaitSlot(
  balancer: Balancer,
  book: MemberBook,
  request: SlotRequest,
  signal: AbortSignal,
): Promise<CpuSlot | undefined> {
  signal.throwIfAborted();
  const started = Promise.withResolvers<Slot | undefined>();
  const waiting = balancer.enqueue({
    user: request.user,
    batch: request.batch,
    userJobs: () => request.userJobs(),
    onWait: () => request.onWait(),
    cores: request.cores,
    get memoryMB() {
      return request.memoryBytes / 2 ** 20;
    },
    get cpuPercent() {
      return request.cpuPercent;
    },
    mayBeOn: (member) => {
      const view = book.viewOf(member);
      return view !== undefined && view.memoryMB * 2 ** 20 > request.memoryBytes && request.mayBeOn(view);
    },
    start: started.resolve,
  });
  const withdraw = () => {
    waiting[Symbol.dispose]();
    started.reject(signal.reason);
  };
  signal.addEventListener('abort', withdraw, { once: true });
  const slot = await started.promise.finally(() => signal.removeEventListener('abort', withdraw));
  const member = slot && book.viewOf(slot.member)?.overlay;
  if (slot === undefined || member === undefined) return undefined;
  return { member, reservationId: slot.seq, release: () => balancer.releaseSlot(slot) };
}
