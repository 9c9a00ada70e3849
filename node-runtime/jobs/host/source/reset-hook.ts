// Keeps a job where it is while one of its connections has been reset and it has not noticed yet.
import { dlopen } from 'node:ffi';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { withDuplicate } from '../../../system/linux/process/borrowed-descriptors.ts';
import {
  AF_UNIX,
  SO,
  SOCK_SEQPACKET,
  SOCK_STREAM,
  socketOption,
  SOL_SOCKET,
} from '../../../system/linux/net/socket-option.ts';
import { readDescriptors, readTask } from '../../../system/linux/process/task-facts.ts';
import type { GuestHook } from '../guest-hook.ts';
import type { Guest } from '../guest.ts';

const POLLERR = 8;
/** On other sockets, a lost error cannot look like the end of the data. */
const CONNECTION_TYPES = new Set([SOCK_STREAM, SOCK_SEQPACKET]);

const { functions: libc } = dlopen(null, { poll: { arguments: ['pointer', 'u64', 'i32'], return: 'i32' } });

export const RESET_HOOK: GuestHook = { obstacles: resetObstacles };

/** CRIU drops a socket's pending error, so the program would take an aborted transfer for a complete one. */
function resetObstacles({ cgroup }: Guest): Obstacle[] {
  return cgroup.pids().some(holdsReset) ? [obstacle('unread-reset')] : [];
}

function holdsReset(pid: number): boolean {
  const isReset = (socket: number) =>
    hasError(socket) && CONNECTION_TYPES.has(socketOption(socket, SOL_SOCKET, SO.type)) && !leadsToRelay(pid, socket);
  return readDescriptors(pid).some(
    ({ fd, target }) => target.startsWith('socket:') && withDuplicate({ pid, fd }, isReset) === true,
  );
}

/** A frozen shim cannot read the reset of its unix socket to the relay, which the `quiet` step closes anyway. */
function leadsToRelay(hostPid: number, socket: number): boolean {
  return socketOption(socket, SOL_SOCKET, SO.domain) === AF_UNIX && readTask(hostPid)?.pid === 1;
}

function hasError(socket: number): boolean {
  // struct pollfd, whose last two bytes are the events that have occurred.
  const entry = Buffer.alloc(8);
  entry.writeInt32LE(socket);
  return libc.poll(entry, 1n, 0) > 0 && (entry.readUInt16LE(6) & POLLERR) !== 0;
}
