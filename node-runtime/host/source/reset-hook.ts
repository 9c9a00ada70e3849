// Keeps a job where it is while one of its connections has been reset and it has not noticed yet.
import { dlopen } from 'node:ffi';
import { withDuplicate } from '../../linux/borrowed-descriptors.ts';
import { readDescriptors } from '../../linux/task-facts.ts';
import type { TaskStatus } from '../../model/task.ts';
import type { GuestHook } from '../guest-hook.ts';
import type { Guest } from '../guest.ts';
import { tasksOf } from '../tasks/guest-tasks.ts';

const POLLERR = 8;
const [SOL_SOCKET, SO_TYPE, SO_DOMAIN] = [1, 3, 39];
const [SOCK_STREAM, AF_UNIX] = [1, 1];

const { functions: libc } = dlopen(null, {
  poll: { arguments: ['pointer', 'u64', 'i32'], return: 'i32' },
  getsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'pointer'], return: 'i32' },
});

export const RESET_HOOK: GuestHook = { blockers: resetBlockers };

/** CRIU drops a socket's pending error, so the program would take an aborted transfer for a complete one. */
export function resetBlockers(guest: Guest): string[] {
  return tasksOf(guest).some(holdsReset) ? ['a connection has been reset, and the program has not read that yet'] : [];
}

/** A frozen shim cannot read the reset of its unix socket to the relay, which the `quiet` step closes anyway. */
function holdsReset({ pid, hostPid }: TaskStatus): boolean {
  const isReset = (socket: number) =>
    hasError(socket) && option(socket, SO_TYPE) === SOCK_STREAM && (pid !== 1 || option(socket, SO_DOMAIN) !== AF_UNIX);
  return readDescriptors(hostPid).some(
    ({ fd, target }) => target.startsWith('socket:') && withDuplicate({ pid: hostPid, fd }, isReset) === true,
  );
}

function hasError(socket: number): boolean {
  // struct pollfd, whose last two bytes are the events that have occurred.
  const entry = Buffer.alloc(8);
  entry.writeInt32LE(socket);
  return libc.poll(entry, 1n, 0) > 0 && (entry.readUInt16LE(6) & POLLERR) !== 0;
}

function option(socket: number, name: number): number | undefined {
  const value = new Int32Array(1);
  return libc.getsockopt(socket, SOL_SOCKET, name, value, Int32Array.of(value.byteLength)) === 0 ? value[0] : undefined;
}
