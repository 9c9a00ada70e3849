import { existsSync } from 'node:fs';
import { runCommand } from '../linux/run-command.ts';

/** Where CRIU keeps what it has found out about the kernel. A restore cannot write it: there nothing of this machine can be written. */
const CACHE = '/run/criu.kdat';
let begun = false;

/** Has CRIU look at the kernel once, while images are on their way: a restore that has to do so lets its job stand still for it. */
export function fillKernelCache(): void {
  if (begun || existsSync(CACHE)) return;
  begun = true;
  // Whatever it says of this feature, it has looked at all.
  runCommand('criu', ['check', '--feature', 'external_net_ns'], { timeoutMs: 60_000 }).catch(() => {});
}
