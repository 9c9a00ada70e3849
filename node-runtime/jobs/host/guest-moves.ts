// Publishes the events `guest.came` and `guest.left`.
import type { EventRing } from '../../common/events/events.ts';
import type { GuestMove } from './guest.ts';

/** Returns the callback for migrations of other homes' guests. `nameOf` maps an overlay address to a member's name. */
export function guestMoves(events: Pick<EventRing, 'publish'>, self: string, nameOf: (member: string) => string) {
  return ({ home, pid, from, to }: GuestMove): void => {
    const [type, where] =
      to === self ? ['guest.came', `came from ${nameOf(from)}`] : ['guest.left', `left for ${nameOf(to)}`];
    const fields = { pid, home: nameOf(home), from: nameOf(from), to: nameOf(to) };
    events.publish(type, `job ${pid} of ${fields.home} ${where}`, fields);
  };
}
