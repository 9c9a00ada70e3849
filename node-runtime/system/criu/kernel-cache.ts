// Fills the file in which CRIU caches the kernel's features. A restore runs in a read-only sandbox and cannot write the
// file, so without it each restore would detect the features again while its job is stopped.
import type { RunCommand } from '../linux/process/run-command.ts';

const TIMEOUT_MS = 60_000;

/** Makes this CRIU write /run/criu.kdat, unless the file is already there and was written by the same binary. */
export async function fillKernelCache(run: RunCommand, criu: string): Promise<void> {
  // CRIU detects all features before it checks one, so the result of this check does not matter.
  await run(criu, ['check', '--feature', 'external_net_ns'], { timeoutMs: TIMEOUT_MS }).catch(() => '');
}
