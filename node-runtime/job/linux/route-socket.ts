// Sends rtnetlink requests to the kernel of one network namespace.
import { dlopen } from 'node:ffi';
import { readSync, writeSync } from 'node:fs';
import os from 'node:os';
import { getSystemErrorMessage } from 'node:util';
import { PlumpError } from '../../base/errors.ts';
import type { NetworkNamespace } from '../../linux/netns.ts';
import type { RouteRequest } from '../wire/rtnetlink.ts';

const AF_NETLINK = 16;
/** SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK. */
const RAW = 3 | 0o2000000 | 0o4000;
const NETLINK_ROUTE = 0;
const NLM_F_REQUEST = 1;
const NLM_F_ACK = 4;
const HEADER_BYTES = 16;

const { functions: libc } = dlopen(null, {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
});

type ErrnoName = keyof typeof os.constants.errno;

/** The kernel handles a request during the write and queues its acknowledgement at once, so no call waits. */
export class RouteSocket implements Disposable {
  readonly #fd: number;
  /** An acknowledgement is a header and an error number. The copy of a failed request that follows them is cut off. */
  readonly #reply = Buffer.alloc(HEADER_BYTES + 4);

  /** The socket keeps the namespace alive until it is closed. */
  constructor(namespace: NetworkNamespace) {
    this.#fd = namespace.run(() => libc.socket(AF_NETLINK, RAW, NETLINK_ROUTE));
    if (this.#fd < 0) throw new PlumpError('PLUMP_SYSTEM', `cannot open a netlink socket in ${namespace.path}`);
  }

  /**
   * Returns true if the request succeeded, and false if it failed with one of the `tolerated` errors.
   * @throws PlumpError PLUMP_SYSTEM for any other error
   */
  send({ what, type, flags, body }: RouteRequest, ...tolerated: readonly ErrnoName[]): boolean {
    const message = Buffer.alloc(HEADER_BYTES + body.length);
    message.writeUInt32LE(message.length, 0);
    message.writeUInt16LE(type, 4);
    message.writeUInt16LE(flags | NLM_F_REQUEST | NLM_F_ACK, 6);
    message.set(body, HEADER_BYTES);
    writeSync(this.#fd, message);
    readSync(this.#fd, this.#reply, 0, this.#reply.length, null);
    const error = this.#reply.readInt32LE(HEADER_BYTES);
    if (error === 0) return true;
    if (tolerated.some((name) => os.constants.errno[name] === -error)) return false;
    throw new PlumpError('PLUMP_SYSTEM', `cannot ${what}: ${getSystemErrorMessage(error)}`);
  }

  [Symbol.dispose](): void {
    libc.close(this.#fd);
  }
}
