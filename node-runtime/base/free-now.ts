import { isMarkedAsUntransferable } from 'node:worker_threads';

/**
 * Gives the memory of these bytes back at once; nobody may look at them, or at what lies around them, afterwards. The collector lets
 * some tens of megabytes pile up, which a member that sends a job away for want of memory does not have. Small ones share a pool, and stay.
 */
export function freeNow({ buffer }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && !isMarkedAsUntransferable(buffer)) buffer.transfer(0);
}
