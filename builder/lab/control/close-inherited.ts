// Keeps the descriptors of whoever has started a lab away from its machines.

import { closeSync, readdirSync, readFileSync } from 'node:fs';

/** The standard streams and the channel to the parent. */
const OWN_DESCRIPTORS = 4;
const O_CLOEXEC = 0o2000000;

/**
 * Closes the descriptors that every child would inherit. Node.js opens its own with O_CLOEXEC. The others would reach
 * the jobs of a native lab, where a stray pipe prevents a checkpoint.
 */
export function closeInherited(): void {
  for (const fd of readdirSync('/proc/self/fdinfo').map(Number))
    if (fd >= OWN_DESCRIPTORS && isInheritable(fd)) closeSync(fd);
}

function isInheritable(fd: number): boolean {
  try {
    const [, flags = ''] = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'latin1')) ?? [];
    return (Number.parseInt(flags, 8) & O_CLOEXEC) === 0;
  } catch {
    // It was the descriptor of the listing, or another thread has closed it since.
    return false;
  }
}
