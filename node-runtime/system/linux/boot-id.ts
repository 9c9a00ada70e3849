// Reads the kernel's boot ID.
import { readText } from './files/read-text.ts';

/** A random ID that the kernel generates at each boot. */
export function bootId(): string {
  return readText('/proc/sys/kernel/random/boot_id').trim();
}
