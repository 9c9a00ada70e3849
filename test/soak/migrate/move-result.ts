// Classifies the output of `plumpos migrate --json` for the soak report.

export type MoveResult =
  | {
      readonly kind: 'done';
      readonly from: string;
      readonly to: string;
      readonly frozenMs: number;
      readonly totalMs: number;
    }
  /** The migration was refused with a reason. */
  | { readonly kind: 'refused'; readonly cause: string }
  /** The migration broke off or its result is unknown, so the job may be on the source or on the target. */
  | { readonly kind: 'failed'; readonly cause: string };

const REFUSALS = ['PLUMP_REFUSED', 'PLUMP_BUSY', 'PLUMP_USAGE', 'PLUMP_DENIED'];

export function moveResult({ status, stdout, stderr }: { status: number; stdout: string; stderr: string }): MoveResult {
  if (status === 0) {
    const { from, to, frozenMs, totalMs } = JSON.parse(stdout) as Extract<MoveResult, { kind: 'done' }>;
    return { kind: 'done', from, to, frozenMs, totalMs };
  }
  const [line = ''] = stderr.split('\n');
  const [, text, code] = /^plumpos: (.*?)(?: \((PLUMP_\w+)\))?$/.exec(line) ?? [];
  const cause = text === undefined ? line || `status ${status}` : withoutNumbers(text);
  return { kind: REFUSALS.includes(code ?? '') ? 'refused' : 'failed', cause };
}

/** Removes ids and numbers, so that equal causes are counted together. Member names are kept. */
function withoutNumbers(text: string): string {
  return text.replaceAll(/\b[\da-f]{8,}\b|\b\d+(\.\d+)?\b/g, '…');
}
