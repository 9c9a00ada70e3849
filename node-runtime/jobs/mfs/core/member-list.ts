// Formats the list from which /mfs takes its directories (jobs/mfs/native/mfs/members.c).
import { is32Bit } from '../../../common/model/cpu/architecture.ts';
import { numberText } from '../../../common/model/member/find-node.ts';
import { isLiving, type NodeView } from '../../../common/model/member/member.ts';

/** The other entries of /mfs, and whatever reads as a number. */
const RESERVED = /^(?:here|home|select|selected|magic|lastexec|\d+|0x[0-9a-f]+)$/i;
const USABLE = /^\w[\w.-]{0,63}$/;

/**
 * Returns a line `NUMBER alive|dead ADDRESS NAME` for each member that has /mfs, with this member first. A dead member
 * keeps its name until a living one has it, so that its users get an error that says what happened.
 */
export function memberListText(members: readonly NodeView[]): string {
  const usable = members.filter((member) => member.state !== 'incompatible' && !is32Bit(member));
  const isAlive = (member: NodeView) => member.self || isLiving(member);
  const living = usable.filter(isAlive).toSorted((a, b) => Number(b.self) - Number(a.self));
  const counts = new Map<string, number>();
  for (const { name } of living) counts.set(name, (counts.get(name) ?? 0) + 1);
  const dead = usable.filter((member) => !isAlive(member) && !counts.has(member.name));
  const nameOf = ({ name, number }: NodeView) =>
    USABLE.test(name) && !RESERVED.test(name) && (counts.get(name) ?? 0) <= 1 ? name : numberText(number);
  return [...living, ...dead]
    .map((member) => `${member.number} ${isAlive(member) ? 'alive' : 'dead'} ${member.overlay} ${nameOf(member)}\n`)
    .join('');
}

/** Appends the lines of an earlier list whose addresses and names are not in the new one. */
export function withEarlier(text: string, earlier: string): string {
  const keysOf = (line: string) => line.trimEnd().split(' ').slice(2);
  const known = new Set(text.split('\n').flatMap(keysOf));
  const lines = earlier.split(/(?<=\n)/);
  return text + lines.filter((line) => !keysOf(line).some((key) => known.has(key))).join('');
}
