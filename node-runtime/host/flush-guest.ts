import { connect } from 'node:net';
import { constants } from 'node:os';
import { textOf } from '../base/byte-text.ts';
import { sleep } from '../base/clock.ts';
import { PlumpError } from '../base/errors.ts';
import { isServed } from '../job/core/home-mounts.ts';
import { encodeJobFrame } from '../job/wire/frame.ts';
import { runCommand } from '../linux/run-command.ts';
import { runShim } from '../linux/shim.ts';
import type { Guest } from './guest.ts';

const FLUSH_MS = 60_000;
/** A folder its user may pass, but not read; or one that is gone at home, and with it the name of what is mounted there. */
const CLOSED: ReadonlySet<number> = new Set([constants.errno.EACCES, constants.errno.ENOENT]);
const NO_ROOM: ReadonlySet<number> = new Set([constants.errno.ENOSPC, constants.errno.EDQUOT]);
/** Of a job that is killed: home may have fallen silent, or refuse it by now. */
const LAST_FLUSH_MS = 5000;

/** f7 step 5: what its tasks wrote is at home before anybody else goes on with the files. */
export async function flushGuest(guest: Guest): Promise<void> {
  if (!guest.spec.nfs) return;
  const served = guest.spec.mounts.filter(isServed);
  // Paths are bytes, one character each.
  const folders = served.map(({ path }) => `/proc/${guest.record.pid}/root${textOf(path)}`);
  // An error may be another job's: it is told once per file system (evidence f6 §2).
  const once = () => flush(folders);
  // One that took too long has not been in vain: the kernel writes on.
  const first = await once().catch(once);
  const unsaved = first.find(({ errno }) => NO_ROOM.has(errno));
  if (unsaved !== undefined) await tellUnsaved(guest, unsaved.errno);
  const wrong = first.length === 0 ? [] : await once();
  const refusal = unsaved ?? wrong.find(({ errno }) => !CLOSED.has(errno));
  if (refusal !== undefined)
    throw new PlumpError('PLUMP_REFUSED', `cannot flush the job's writes to its home: ${refusal.text}`);
  if (wrong.length > 0) await runCommand('sync', [], { timeoutMs: FLUSH_MS });
}

/**
 * The kernel has dropped what home had no room for, and says so once. The job's pid 1 reads this when it goes on here, takes it along
 * wherever it moves later, and tells it at the end.
 */
function tellUnsaved({ paths }: Guest, errno: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const stream = connect(paths.socket).on('error', reject);
    stream.resume().end(encodeJobFrame('unsaved', { arg: errno }), resolve);
  });
}

/** What went wrong, as the kernel says it. Busybox' sync(1) would not tell. */
async function flush(folders: readonly string[]): Promise<{ readonly errno: number; readonly text: string }[]> {
  const { status, out } = await runShim({ args: ['flush', ...folders], timeoutMs: FLUSH_MS });
  if (status === undefined)
    throw new PlumpError('PLUMP_TIMEOUT', `flushing the job's writes to its home timed out after ${FLUSH_MS / 1000} s`);
  return out
    .matchAll(/^(\d+) (.*)$/gm)
    .map(([, errno, text = '']) => ({ errno: Number(errno), text }))
    .toArray();
}

/**
 * What a job had written that is killed in the middle is home's all the same, as if it had run there. One that ended by itself has
 * seen to it (native/shim/flush.h).
 */
export async function flushKilled(guest: Guest): Promise<void> {
  const { cgroup, record, world } = guest;
  const isAlive = record.state === 'running' && cgroup.pids().length > 1;
  if (!isAlive) return;
  cgroup.freeze();
  await Promise.race([flushGuest(guest).catch(() => {}), sleep(world.clock, LAST_FLUSH_MS)]);
}
