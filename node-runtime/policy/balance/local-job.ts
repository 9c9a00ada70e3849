// Converts the reading of a guest into the facts on which the balancer decides.
import type { JobFacts } from './core/offload/job-choice.ts';
import type { Cooldown } from './core/offload/job-cooldowns.ts';
import { maskAllows } from '../../jobs/home/core/job-mask.ts';
import { imageCapacity } from '../../jobs/home/core/transfer/image-capacity.ts';
import { hasIsaLevel } from '../../common/model/cpu/isa-level.ts';
import type { Handle } from '../../common/model/member/load-message.ts';
import type { GuestReading } from './guest-readings.ts';
import type { MemberBook } from './member-book.ts';

/** A job that runs on this member. */
export interface LocalJob extends JobFacts {
  readonly reading: GuestReading;
}

const MB = 2 ** 20;
/** Stands for a home that is no longer a member. It only has to differ from this member's handle. */
const UNKNOWN_HOME: Handle = -1;

/** @param cooldown the restrictions that result from the job's earlier migration attempts */
export function localJob(reading: GuestReading, weight: number, cooldown: Cooldown, book: MemberBook): LocalJob {
  const { ref, traits, memoryMB, maxMB, sinceMs, moved } = reading;
  const home = book.at(ref.home) ?? UNKNOWN_HOME;
  const mayBeOn = (member: Handle) => {
    const view = book.viewOf(member);
    if (traits.sameCpu === true && !book.hasSameCpu(member, home)) return false;
    if (traits.isaLevel && view && member !== home && !hasIsaLevel(view, traits.isaLevel)) return false;
    const named = traits.only === undefined || (view !== undefined && traits.only.includes(view.overlay));
    return (
      named && maskAllows(traits.mask, view?.number) && book.serves(member, home) && book.takes(member, traits.avoids)
    );
  };
  return {
    reading,
    id: Number.parseInt(ref.id, 16),
    home,
    program: reading.program,
    weight,
    reservedCpus: reading.reservedCpus,
    memoryMB,
    needMB: Math.max(memoryMB, maxMB) + imageCapacity(memoryMB * MB) / MB,
    startedMs: sinceMs - traits.ageMs,
    movedMs: moved ? sinceMs : Number.NEGATIVE_INFINITY,
    movedBeforeMs: moved && traits.movedMs !== undefined ? sinceMs - traits.movedMs : Number.NEGATIVE_INFINITY,
    hints: traits.hints,
    pinned: cooldown.always || traits.locked || !book.takes(book.self) || !book.anyOther(mayBeOn),
    resting: cooldown.load,
    ttyMs: reading.ttyMs,
    mayBeOn: (member) => member !== cooldown.not && mayBeOn(member),
  };
}
