// Turns membership changes into the `member.*` events of `plumpos events`.
import type { MembershipEvent } from './core/membership-event.ts';
import type { EventRing } from '../../common/events/events.ts';

/** Publishes a membership event with a readable text and its fields. */
export function publishMemberEvent(events: EventRing, event: MembershipEvent): void {
  // Changes of an entry are not published, because every lease renewal in the cluster would add a line.
  if (event.type === 'changed') return;
  const { id, name, number } = event.entry;
  events.publish(`member.${event.type}`, describe(event), { id, name, number, ...extra(event) });
}

function describe(event: Exclude<MembershipEvent, { type: 'changed' }>): string {
  const { name, image, protocol } = event.entry;
  const subject = name || 'a member';
  switch (event.type) {
    case 'joined':
      return `${subject} joined the cluster`;
    case 'back':
      return `${subject} is back`;
    case 'suspect':
      return `${subject} does not answer`;
    case 'dead':
      return `${subject} is dead: no member can reach it`;
    case 'left':
      return `${subject} left the cluster`;
    case 'incompatible':
      return `${subject} speaks protocol ${protocol} (image ${image || 'unknown'}): it cannot be used`;
    case 'replaced':
      return `${subject} restarted with a new key: its old entry was removed`;
    case 'refuted':
      return 'other members suspected this member, and it refuted the suspicion';
    case 'number':
      return `another member has the number ${event.before}; this member is now number ${event.entry.number}`;
    case 'twice': {
      const what = event.what === 'mac' ? 'MAC' : 'address';
      return `${subject} and ${event.other.name} both have the ${what} ${event.value}`;
    }
  }
}

function extra(event: MembershipEvent): Record<string, unknown> {
  if (event.type === 'twice') return { what: event.what, value: event.value, other: event.other.id };
  return event.type === 'number' ? { before: event.before } : {};
}
