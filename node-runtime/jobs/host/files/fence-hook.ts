// Tells the target's file server about a restored job. See docs/internals/fences.md.
import path from 'node:path';
import { PlumpError } from '../../../common/base/errors.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import type { GuestHook } from '../guest-hook.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import { clientDirectory } from '../core/job-mounts.ts';
import { textOf } from '../../../common/base/byte-text.ts';

const TIMEOUT_MS = 60_000;
const TMPDIR = 'TMPDIR=';

export const FENCE_HOOK: GuestHook = {
  async restored({ ref, spec }, { unsaved }) {
    if (spec.files === undefined) return;
    const facts = [spec.startedAt ?? 0, stderrInode(spec), temporaryOf(spec), unsaved?.errno ?? 0, unsaved?.path ?? ''];
    const args = ['introduce', ref.id, clientDirectory(ref.home, spec.files), ...facts.map(String)];
    const { status, err } = await runShim({ args, timeoutMs: TIMEOUT_MS });
    if (status !== 0) throw new PlumpError('PLUMP_REFUSED', `cannot tell home about the job: ${err.trim()}`);
  },
};

function stderrInode({ stdio }: JobSpec): string {
  const [, , own] = stdio;
  const file = typeof own === 'object' && 'same' in own ? stdio[own.same] : own;
  return (typeof file === 'object' && 'inode' in file && file.inode) || '0';
}

function temporaryOf({ env }: JobSpec): string {
  const value = env.find((entry) => entry.startsWith(`${TMPDIR}/`))?.slice(TMPDIR.length);
  return value === undefined ? '' : textOf(path.resolve(value));
}
