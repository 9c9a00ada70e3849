// Classifies the agent's answer to a migration request for the soak report.
import type { MoveReport } from '#runtime/common/model/job/job.ts';
import type { AgentAnswer } from '../../helpers/lab/agent-lines.ts';

export type MoveResult =
  | ({ readonly kind: 'done' } & Pick<MoveReport, 'from' | 'to' | 'frozenMs' | 'totalMs'>)
  /** The migration was refused with a reason. */
  | { readonly kind: 'refused'; readonly cause: string }
  /** The migration broke off or its result is unknown, so the job may be on the source or on the target. */
  | { readonly kind: 'failed'; readonly cause: string };

const REFUSALS = ['PLUMP_REFUSED', 'PLUMP_BUSY', 'PLUMP_USAGE', 'PLUMP_DENIED'];

/** The cause is the agent's own message. */
export function moveResult({ status, body }: AgentAnswer): MoveResult {
  if (status === 200) {
    const { from, to, frozenMs, totalMs } = body as MoveReport;
    return { kind: 'done', from, to, frozenMs, totalMs };
  }
  const { error } = (body ?? {}) as { error?: { code: string; message: string } };
  if (error === undefined) return { kind: 'failed', cause: "home's agent did not answer" };
  return { kind: REFUSALS.includes(error.code) ? 'refused' : 'failed', cause: error.message };
}
