// Chooses the members on which `plumpos stress` and `plumpos prove` run their jobs.
import { PlumpError } from '../../common/base/errors.ts';
import { is32Bit, NO_CRIU_ON_32_BIT } from '../../common/model/cpu/architecture.ts';
import type { PlaceView } from '../../common/model/job/job.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { STANDARD_SPEED } from '../../common/model/cpu/speed.ts';
import { leftOut32Bit, type MemberRow, membersFor } from './jobs/all.ts';

export type TestRow = MemberRow & Pick<NodeView, 'name' | 'cpus' | 'speed'>;

/** A member whose speed is not known counts as fast as home. */
type WithSpeed<Row> = Row & { readonly speed: number };

export interface TestMembers<Row> {
  readonly home: WithSpeed<Row>;
  /** The living 64-bit members that take guests, fastest first. */
  readonly others: readonly WithSpeed<Row>[];
  /** The names of the 32-bit members. */
  readonly leftOut: readonly string[];
}

/** @throws PlumpError PLUMP_REFUSED if no job could migrate. */
export function testMembers<Row extends TestRow>(
  nodes: readonly Row[],
  places: readonly PlaceView[],
): TestMembers<Row> {
  const own = nodes.find(({ self }) => self);
  if (own === undefined) throw new PlumpError('PLUMP_REFUSED', 'this machine is not a member yet');
  if (is32Bit(own)) throw new PlumpError('PLUMP_REFUSED', `jobs cannot migrate: this machine ${NO_CRIU_ON_32_BIT}`);
  const withSpeed = (node: Row) => ({ ...node, speed: node.speed ?? own.speed ?? STANDARD_SPEED });
  const leftOut = leftOut32Bit(nodes).map(({ name }) => name);
  const others = membersFor(nodes, places)
    .filter(({ self }) => !self)
    .map(withSpeed)
    .toSorted((a, b) => b.speed - a.speed);
  if (others.length > 0) return { home: withSpeed(own), others, leftOut };
  const why = leftOut.length > 0 ? `and ${leftOutText(leftOut)}` : 'so no job could migrate';
  throw new PlumpError('PLUMP_REFUSED', `no other member takes guests, ${why}`, {
    hint: 'switch on another PC, or let a head take guests: sudo plumpos ctl noblock',
  });
}

export function leftOutText(names: readonly string[]): string {
  return `32-bit members are left out, because jobs do not migrate to them: ${names.join(', ')}`;
}
