import type { EventRing } from '../events/events.ts';
import type { GuestMove } from './guest.ts';

/** Tells of the guests that come here from other members, and leave for them. `nameOf`: a member's, by its overlay address. */
export function guestMoves(events: Pick<EventRing, 'publish'>, self: string, nameOf: (member: string) => string) {
  return ({ home, pid, from, to }: GuestMove): void => {
    const [type, where] =
      to === self ? ['guest.came', `came from ${nameOf(from)}`] : ['guest.left', `left for ${nameOf(to)}`];
    const fields = { pid, home: nameOf(home), from: nameOf(from), to: nameOf(to) };
    events.publish(type, `job ${pid} of ${fields.home} ${where}`, fields);
  };
}
