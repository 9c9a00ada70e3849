// The error for a request that none of the present members can serve.
import { PlumpError } from '../../base/errors.ts';

/** The same request may succeed once a member returns or opens, so detached work waits after it. */
export class NoMemberError extends PlumpError {}
