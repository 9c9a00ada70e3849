import { readFileSync } from 'node:fs';
import { PlumpError } from '../base/errors.ts';
import { decodeQuiesceRecord, type QuiesceRecord } from '../model/guest.ts';
import { runShim } from '../linux/shim.ts';
import type { Guest } from './guest.ts';

type Locks = QuiesceRecord['locks'];

const LIST_MS = 30_000;
/**
 * A lock is changed by a system call that is put into the task, and waits for home's server. A shim that is killed meanwhile leaves
 * the task with foreign code and registers: so it waits until home answers, or the guest is ended. This is the longest a timer can be.
 */
const CHANGE_MS = 2 ** 31 - 1;
/** System calls that wait for a lock: fcntl and flock (x86-64). */
const WAITS = /^(72|73) /;

/** What its stopped tasks hold. */
export async function readLocks(guest: Guest): Promise<Locks> {
  return parse((await shim(guest, 'locks')).out);
}

/** f7 step 9: gives its locks away, in the stopped tasks themselves. */
export async function unlockGuest(guest: Guest): Promise<void> {
  if (guest.record.unlocked) return;
  guest.note({ unlocked: true });
  const end = await shim(guest, 'unlock');
  if (end.status !== 0)
    throw new PlumpError('PLUMP_REFUSED', `cannot release the job's file locks: ${end.err || end.out}`);
}

/**
 * f7 A3. @throws PlumpError PLUMP_BUSY while somebody else holds one of them.
 *
 * When the target asks for a lock of a host that has been silent for a lease, home's server takes away all that host has. Its
 * kernel keeps such a lock for lost until nobody has it open any more, and drops without a word what is written under it; only one
 * that is given back and taken anew is good again.
 */
export async function relockGuest(guest: Guest): Promise<void> {
  const locks = guest.record.dump?.quiet.locks ?? [];
  if (guest.record.sent && guest.spec.nfs !== undefined && locks.length > 0) await unlockGuest(guest);
  if (!guest.record.unlocked) return;
  const end = await shim(guest, 'relock', locks.map((one) => `${JSON.stringify(one)}\n`).join(''));
  if (end.status !== 0) throw new PlumpError('PLUMP_BUSY', "another process now holds one of the job's file locks");
  guest.note({ unlocked: false });
}

/** Does the restore wait for a lock, with everything else done? */
export function waitsForLock(guest: Guest): boolean {
  return guest.cgroup.pids().some((pid) => {
    try {
      return WAITS.test(readFileSync(`/proc/${pid}/syscall`, 'latin1'));
    } catch {
      return false;
    }
  });
}

async function shim(guest: Guest, verb: 'locks' | 'unlock' | 'relock', input = '') {
  const pids = guest.cgroup.pids().map(String);
  return await runShim({ args: [verb, ...pids], input, timeoutMs: verb === 'locks' ? LIST_MS : CHANGE_MS });
}

function parse(text: string): Locks {
  const lines = text.split('\n').filter((line) => line !== '');
  const locks = lines.map((line) => JSON.parse(line) as unknown);
  return decodeQuiesceRecord({ stopped: [], locks }, 'shim').locks;
}
