// Removes the job tunnels to members that are gone.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import type { JobLinks } from '../job/linux/job-links.ts';

const SWEEP_INTERVAL_MS = 3_600_000;

/**
 * Sweeps once an hour. Tunnels would otherwise accumulate, because every boot gives a member a new overlay address.
 * @param needed returns the overlay addresses of all members, and of every peer that is involved in a job
 */
export function sweepTunnels(
  { clock, log }: { readonly clock: Clock; readonly log: Log },
  links: Pick<JobLinks, 'keepTunnels'>,
  needed: () => readonly string[],
): Disposable {
  let timer: Disposable | undefined;
  let isDisposed = false;
  const schedule = () => {
    if (isDisposed) return;
    timer = clock.after(SWEEP_INTERVAL_MS, () => {
      links
        .keepTunnels(needed())
        .catch((error: unknown) => log.warn('cannot remove unused tunnels', { error: messageOf(error) }))
        .finally(schedule);
    });
  };
  schedule();
  return {
    [Symbol.dispose]() {
      isDisposed = true;
      timer?.[Symbol.dispose]();
    },
  };
}
