// Keeps the descriptors of whoever has started a lab away from its machines.

import { closeSync, existsSync, readdirSync, readFileSync } from 'node:fs';

/** The standard streams and the channel to the parent. */
const OWN_DESCRIPTORS = 4;
const O_CLOEXEC = 0o2000000;

/**
 * Closes the descriptors that every child would inherit. Node.js opens its own with O_CLOEXEC. The others would reach
 * the jobs of a native lab, where a stray pipe prevents a checkpoint.
 */
export function closeInherited(): void {
  for (const fd of readdirSync('/proc/self/fdinfo').map(Number)) {
    const file = `/proc/self/fdinfo/${fd}`;
    // The listing includes the descriptor through which it was read.
    if (fd < OWN_DESCRIPTORS || !existsSync(file)) continue;
    const [, flags = ''] = /^flags:\s*(\d+)/m.exec(readFileSync(file, 'latin1')) ?? [];
    if ((Number.parseInt(flags, 8) & O_CLOEXEC) === 0) closeSync(fd);
  }
}
