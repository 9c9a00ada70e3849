// Describes the guests of this host for their homes.
import { controllersOf, type GuestView } from '../../common/model/job/guest.ts';
import { usesMfs } from './files/mfs-obstacles.ts';
import { guardOf } from './guard/guard-state.ts';
import type { Guest } from './guest.ts';
import { missingControllers } from './linux/guest-cgroup.ts';
import { guestUsage } from './linux/guest-usage.ts';
import { sampledImageBytes } from './linux/image-bytes.ts';
import { UsageCache } from './resources/usage-cache.ts';
import { containerHold } from './guard/containers.ts';
import { ignoredSignalsOf } from './tasks/ignored-signals.ts';

export class GuestViews {
  readonly #usage = new UsageCache<ReturnType<typeof usageOf>>();

  of(guest: Guest, now: number): GuestView {
    const { spec, want } = guest.record;
    const hold = spec?.guard && (containerHold(guest) ?? guardOf(guest)?.hold);
    return {
      ref: guest.ref,
      uid: want.uid,
      state: guest.record.state,
      command: spec?.argv.join(' ').slice(0, 4096) ?? '',
      ...this.#usage.of(guest.cgroup, now, (cpuMs) => usageOf(guest, cpuMs)),
      ...(guest.restraint.cpuPercent && { cpuShare: guest.restraint.cpuPercent }),
      ...(usesMfs(guest) && { usesMfs: true }),
      ...(guest.departure && { transfer: guest.departure.transfer }),
      ...(hold && { hold }),
      ...unenforcedOf(guest),
    };
  }
}

function usageOf({ cgroup, record }: Guest, cpuMs: number) {
  const pids = cgroup.pids();
  const { memoryBytes, waitedMs } = cgroup;
  const imageBytes = sampledImageBytes(pids, memoryBytes);
  return {
    tasks: pids.length,
    memoryBytes,
    imageBytes,
    cpuMs,
    waitedMs: Math.round(waitedMs),
    usage: guestUsage(cgroup),
    ...ignoredSignalsOf(pids.filter((pid) => pid !== record.pid)),
  };
}

export function unenforcedOf({ record: { spec }, context }: Guest): Pick<GuestView, 'unenforced'> {
  const needed = spec === undefined ? [] : controllersOf(spec.limits);
  const unenforced = needed.filter((name) => missingControllers(context.cgroups).includes(name));
  return unenforced.length > 0 ? { unenforced } : {};
}
