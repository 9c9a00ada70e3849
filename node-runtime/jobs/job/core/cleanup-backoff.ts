// Retry delays that home and host share for removing a guest that resists cleanup.
import type { BackoffPolicy } from '../../../common/base/backoff.ts';

export const CLEANUP_BACKOFF: BackoffPolicy = { initialMs: 5000, maxMs: 300_000 };
