// Resolves the NODE argument of a command to a member.
import { type NodeView, isLiving } from './member.ts';
import { NoMemberError } from './no-member.ts';

/**
 * Finds the member that NODE refers to. NODE is a name, a number as showmap prints it (0x0adc, or decimal), a LAN or
 * overlay address, or the beginning of a key.
 * @throws PlumpError PLUMP_USAGE if no member or more than one matches.
 */
export function findNode<T extends NodeView>(nodes: readonly T[], query: string): T {
  const matches = nodesCalled(nodes, query);
  const [only] = matches;
  if (only !== undefined && matches.length === 1) return only;
  if (only === undefined)
    throw new NoMemberError('PLUMP_USAGE', `no member is called '${query}'`, {
      hint: "'plumpos nodes' lists the members",
    });
  const numbers = matches.map((node) => numberText(node.number)).join(', ');
  throw new NoMemberError('PLUMP_USAGE', `${matches.length} members are called '${query}'`, {
    hint: `use a number: ${numbers}`,
  });
}

/** The members that NODE can refer to. */
export function nodesCalled<T extends NodeView>(nodes: readonly T[], query: string): T[] {
  const number = /^(0x[0-9a-f]{1,4}|\d{1,5})$/i.test(query) ? Number(query) : undefined;
  const found = nodes.filter(
    (node) =>
      node.name === query ||
      node.number === number ||
      node.overlay === query ||
      node.addresses.includes(query) ||
      (query.length >= 6 && node.id.startsWith(query)),
  );
  // A rebooted machine may be listed twice, so a living member takes precedence, and of two the later boot.
  const alive = found.filter(isLiving);
  const living = alive.filter((node) => !alive.some((other) => hasReplaced(other, node)));
  return living.length > 0 ? living : found;
}

function hasReplaced(later: NodeView, earlier: NodeView): boolean {
  return later.booted > earlier.booted && later.macs.some((mac) => earlier.macs.includes(mac));
}

/** A member's number as openMosix printed it. */
export function numberText(number: number): string {
  return `0x${number.toString(16).padStart(4, '0')}`;
}
