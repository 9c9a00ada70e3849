// The wording of a member's migration status, shared by `plumpos status`, `plumpos join` and the event log.
import type { MigrationStatus } from '../model/member/status.ts';

/** Returns a phrase that follows the word "migration". */
export function migrationText({ state, criu, reason }: MigrationStatus): string {
  if (reason !== undefined) return `does not work: this member ${reason}`;
  return state === 'works' ? `works (tested with CRIU ${criu})` : `is not tested yet (CRIU ${criu})`;
}
