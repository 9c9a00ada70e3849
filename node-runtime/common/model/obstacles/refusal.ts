// Turns obstacles into what users read: the error of a refused migration, and the answer of `plumpos ps --why`.
import { type ErrorCode, messageOf, PlumpError } from '../../base/errors.ts';
import type { WhyView } from '../job/job.ts';
import { TRY_RUN, USE_RUN } from './kind.ts';
import { decodeObstacles, type Obstacle, rowOf } from './obstacle.ts';

interface RefusalOptions {
  readonly code?: ErrorCode;
  /** It replaces `cantmove: ` and the summary. */
  readonly message?: string;
  readonly cause?: unknown;
}

/** An error whose causes are known as values. Its hint has their remedies. */
export class Refusal extends PlumpError {
  readonly obstacles: readonly Obstacle[];

  constructor(obstacles: readonly Obstacle[], { code = 'PLUMP_REFUSED', message, cause }: RefusalOptions = {}) {
    const hint = adviceFor(obstacles);
    super(code, message ?? asCantmove(summaryOf(obstacles)), { cause, ...(hint !== undefined && { hint }) });
    this.obstacles = obstacles;
  }
}

/** @param obstacles those of all members */
export function noTarget(obstacles: readonly Obstacle[]): Refusal {
  const summary = summaryOf(obstacles);
  return new Refusal(obstacles, { message: asCantmove(`no other member can take it${summary && `: ${summary}`}`) });
}

/** Puts a prefix before the message of any error, and keeps its code and obstacles. */
export function withContext(prefix: string, cause: unknown): Refusal {
  const code = cause instanceof PlumpError ? cause.code : 'PLUMP_SYSTEM';
  return new Refusal(obstaclesOf(cause), { code, message: `${prefix}: ${messageOf(cause)}`, cause });
}

export function obstaclesOf(error: unknown): readonly Obstacle[] {
  return error instanceof Refusal ? error.obstacles : [];
}

/** Reads the obstacles that have come with another process's error. Its message is still of use if they are invalid. */
export function receivedObstacles(value: unknown): readonly Obstacle[] {
  try {
    return decodeObstacles(value ?? [], 'obstacles');
  } catch {
    return [];
  }
}

/** Names each kind once, by its first case. */
export function summaryOf(obstacles: readonly Obstacle[]): string {
  const kinds = [...Map.groupBy(obstacles, ({ kind }) => kind).values()];
  return kinds
    .map(([first, ...rest]) => first?.text + (rest.length > 0 ? ` (and ${rest.length} more)` : ''))
    .join('; ');
}

/** The known remedies. `plumpos run` is promised only if it removes every obstacle. */
export function adviceFor(obstacles: readonly Obstacle[]): string | undefined {
  const remedies = new Set(obstacles.map((one) => rowOf(one).remedy));
  if (remedies.size > 1 && remedies.delete(USE_RUN)) remedies.add(TRY_RUN.plainly);
  const { plainly, ...conditional } = TRY_RUN;
  if (remedies.delete(undefined) || Object.values(conditional).some((one) => remedies.has(one)))
    remedies.delete(plainly);
  return [...remedies].join('; ') || undefined;
}

/** @param obstacles those that lie in the job or process itself */
export function whyView(
  obstacles: readonly Obstacle[],
  members: readonly { readonly name: string; readonly obstacles: readonly Obstacle[] }[],
): WhyView {
  const advice = adviceFor(obstacles);
  const reasonsOf = (all: readonly Obstacle[]) => all.map(({ text }) => asCantmove(text));
  return {
    reasons: reasonsOf(obstacles),
    obstacles,
    ...(advice !== undefined && { advice }),
    members: members.map((member) => ({ ...member, reasons: reasonsOf(member.obstacles) })),
  };
}

/** The prefix comes from openMosix's /proc/PID/cantmove. */
function asCantmove(reason: string): string {
  return `cantmove: ${reason}`;
}
