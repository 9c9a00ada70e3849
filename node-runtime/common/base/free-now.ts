// Frees large buffers without waiting for the garbage collector.
import { isMarkedAsUntransferable } from 'node:worker_threads';

/**
 * Frees the underlying ArrayBuffer at once, so no view of it may be used afterwards. The garbage collector lets tens of
 * megabytes accumulate, which a member that is evicting a job for lack of memory cannot spare. Small buffers share a
 * pool and are left alone.
 */
export function freeNow({ buffer }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && !isMarkedAsUntransferable(buffer)) buffer.transfer(0);
}
