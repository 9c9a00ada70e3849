// The error for a request that none of the present members can serve.
import { PlumpError } from '../../base/errors.ts';

/** The same request may succeed once a member returns or opens, so detached work waits after it. */
export class NoMemberError extends PlumpError {}

/** Whether a start has failed for lack of a member, of room in a queue or of disk space. */
export function mayPass(error: unknown): boolean {
  return (
    error instanceof NoMemberError || (error instanceof PlumpError && ['PLUMP_BUSY', 'PLUMP_DISK'].includes(error.code))
  );
}
