// Keeps a captured job where it is while one of its connections has been reset and it has not noticed yet.
import { dlopen } from 'node:ffi';
import { withDuplicate } from '../../linux/borrowed-descriptors.ts';
import { readDescriptors } from '../../linux/task-facts.ts';
import { connectionsOf } from '../../model/job-spec.ts';
import type { GuestHook } from '../guest-hook.ts';
import type { Guest } from '../guest.ts';

const POLLERR = 8;

const { functions: libc } = dlopen(null, { poll: { arguments: ['pointer', 'u64', 'i32'], return: 'i32' } });

export const RESET_HOOK: GuestHook = { blockers: resetBlockers };

/** CRIU drops a socket's pending error, so the program would take an aborted transfer for a complete one. */
export function resetBlockers({ spec, cgroup }: Guest): string[] {
  if (connectionsOf(spec).length === 0) return [];
  const isReset = (pid: number) =>
    readDescriptors(pid).some(
      ({ fd, target }) => target.startsWith('socket:') && withDuplicate({ pid, fd }, hasError) === true,
    );
  return cgroup.pids().some(isReset) ? ['a connection has been reset, and the program has not read that yet'] : [];
}

function hasError(fd: number): boolean {
  // struct pollfd, whose last two bytes are the events that have occurred.
  const entry = Buffer.alloc(8);
  entry.writeInt32LE(fd);
  return libc.poll(entry, 1n, 0) > 0 && (entry.readUInt16LE(6) & POLLERR) !== 0;
}
