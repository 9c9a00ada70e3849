import type { JobFacts } from './core/job-choice.ts';
import type { Cooldown } from './core/job-cooldowns.ts';
import { maskAllows } from '../home/core/job-mask.ts';
import { imageCapacity } from '../home/core/migration/image-capacity.ts';
import type { Handle } from '../model/load-message.ts';
import type { GuestReading } from './guest-readings.ts';
import type { MemberBook } from './member-book.ts';

/** A job that runs here, as the balancer decides on it. */
export interface LocalJob extends JobFacts {
  readonly reading: GuestReading;
}

const MB = 2 ** 20;
/** The home of a guest that is no member now: anybody but this one. */
const STRANGER: Handle = -1;

/** @param rest what its last moves say of the next */
export function localJob(reading: GuestReading, weight: number, rest: Cooldown, book: MemberBook): LocalJob {
  const { ref, traits, memoryMB, mostMB, sinceMs, moved } = reading;
  const hostFlags = reading.cpuBaseline ? [] : (book.viewOf(book.self)?.cpuFlags ?? []);
  const flags = [...hostFlags, ...reading.cpuFlags];
  const mayBeOn = (member: Handle) => {
    const view = book.viewOf(member);
    const named = traits.only === undefined || (view !== undefined && traits.only.includes(view.overlay));
    return named && maskAllows(traits.mask, view?.number) && book.takes(member, flags);
  };
  return {
    reading,
    id: Number.parseInt(ref.id, 16),
    home: book.at(ref.home) ?? STRANGER,
    weight,
    memoryMB,
    needMB: Math.max(memoryMB, mostMB) + imageCapacity(memoryMB * MB) / MB,
    startedMs: sinceMs - traits.ageMs,
    movedMs: moved ? sinceMs : Number.NEGATIVE_INFINITY,
    movedBeforeMs: moved && traits.movedMs !== undefined ? sinceMs - traits.movedMs : Number.NEGATIVE_INFINITY,
    hints: traits.hints,
    pinned: rest.always || traits.locked || !book.takes(book.self, []) || !book.anyOther(mayBeOn),
    resting: rest.load,
    ttyMs: reading.ttyMs,
    mayBeOn: (member) => member !== rest.not && mayBeOn(member),
  };
}
