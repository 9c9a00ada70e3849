// Builds, checks and prints a job's mask: the set of members that `--only` and `--not` allow.
import type { PlumpError } from '../../../common/base/errors.ts';
import { type JobMask, NO_MASK } from '../../../common/model/job/job-mask.ts';
import { type NodeView, isLiving } from '../../../common/model/member/member.ts';
import { findNode, nodesCalled, numberText } from '../../../common/model/member/find-node.ts';
import { NoMemberError } from '../../../common/model/member/no-member.ts';

type Numbered = Pick<NodeView, 'number' | 'name' | 'state'>;

/** Whether the mask allows the member with this node number. */
export function maskAllows(mask: JobMask | undefined, number: number | undefined): boolean {
  if (mask?.filter !== true) return true;
  return mask.allow === (number !== undefined && mask.nodes.includes(number));
}

/** Combines `--only` and `--not` into one mask. */
export function maskOf(only: readonly number[] | undefined, not: readonly number[] | undefined): JobMask {
  if (only === undefined && not === undefined) return NO_MASK;
  const nodes = only?.filter((number) => not?.includes(number) !== true) ?? not ?? [];
  return { filter: true, allow: only !== undefined, nodes: [...new Set(nodes)] };
}

/**
 * Like {@link maskOf}, but takes members as the user named them.
 * @throws PlumpError if a name is unknown or ambiguous, or if `--not` excludes everything in `--only`
 */
export function maskOfNames(members: readonly NodeView[], { only, not }: Names): JobMask {
  const numbers = (names: Names['only']) => names?.map((name) => findNode(members, name).number);
  const mask = maskOf(numbers(only), numbers(not));
  if (mask.nodes.length === 0 && only !== undefined && not !== undefined)
    throw noMemberAllowed(`--only ${only.join(',')} --not ${not.join(',')}`);
  return mask;
}

/**
 * Like {@link maskOfNames} for a batch, which has checked the names at its start. A member that is unknown now is off,
 * and must not stop the work on the others.
 */
export function maskOfBatch(members: readonly NodeView[], names: Names): JobMask {
  const numbersOf = (name: string) => nodesCalled(members, name).map(({ number }) => number);
  // An excluded member may return while the job runs, and its number is unknown, so the mask lists the others.
  const lacksExcluded = names.not?.some((name) => numbersOf(name).length === 0) === true;
  const only = names.only?.flatMap(numbersOf) ?? (lacksExcluded ? members.map(({ number }) => number) : undefined);
  const mask = maskOf(only, names.not?.flatMap(numbersOf));
  return mask.nodes.length === 0 ? maskOfNames(members, names) : mask;
}

/** The values of `--only` and `--not`. */
interface Names {
  readonly only?: readonly string[] | undefined;
  readonly not?: readonly string[] | undefined;
}

/** @throws PlumpError PLUMP_USAGE if the mask allows no living member */
export function checkMask(mask: JobMask, members: readonly Numbered[], origin?: string): void {
  const living = members.filter(isLiving);
  if (!mask.filter || living.some(({ number }) => maskAllows(mask, number))) return;
  throw noMemberAllowed(origin ?? maskText(mask, members));
}

function noMemberAllowed(options: string): PlumpError {
  return new NoMemberError('PLUMP_USAGE', `${options} leaves no member that the job may be on`, {
    hint: "'plumpos nodes' lists the members",
  });
}

/** Formats the mask as a command-line option with member names. Returns '' if there is no mask. */
export function maskText({ filter, allow, nodes }: JobMask, members: readonly Numbered[]): string {
  if (!filter) return '';
  const names = nodes.map((node) => members.find(({ number }) => number === node)?.name ?? numberText(node));
  return `--${allow ? 'only' : 'not'} ${names.length === 0 ? 'nobody' : names.join(',')}`;
}
