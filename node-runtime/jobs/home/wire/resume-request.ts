// Decodes the request of `plumpos resume`.
import { optional, type Records, required } from './records.ts';

/** A request to continue from a checkpoint. `where` holds the members of `--on`. */
export interface ResumeRequest {
  readonly id: string;
  readonly where: readonly string[] | undefined;
  /** `--edited-input` */
  readonly acceptsEdits?: true;
  /** `--no-undo` and `--send-again` */
  readonly skipsUndo?: true;
  readonly sendsAgain?: true;
}

export function resumeOf(records: Records): ResumeRequest {
  const where = optional(records, 'on')?.split(',');
  return {
    id: required(records, 'id'),
    where,
    ...(records.has('editedinput') && { acceptsEdits: true }),
    ...(records.has('noundo') && { skipsUndo: true }),
    ...(records.has('sendagain') && { sendsAgain: true }),
  };
}
