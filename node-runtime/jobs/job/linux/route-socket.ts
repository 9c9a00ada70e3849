// Sends rtnetlink requests to the kernel of one network namespace.
import { readSync, writeSync } from 'node:fs';
import os from 'node:os';
import { getSystemErrorMessage } from 'node:util';
import { PlumpError } from '../../../common/base/errors.ts';
import { type NetlinkSocket, openNetlinkSocket } from '../../../system/linux/net/netlink-socket.ts';
import { encodeRequest, NETLINK_HEADER_BYTES, NLM_F } from '../../../system/linux/net/netlink.ts';
import type { NetworkNamespace } from '../../../system/linux/net/netns.ts';
import type { RouteRequest } from '../wire/rtnetlink.ts';

type ErrnoName = keyof typeof os.constants.errno;

/** The kernel handles a request during the write and queues its acknowledgement at once, so no call waits. */
export class RouteSocket implements Disposable {
  readonly #socket: NetlinkSocket;
  /** An acknowledgement is a header and an error number. The copy of a failed request that follows them is cut off. */
  readonly #reply = Buffer.alloc(NETLINK_HEADER_BYTES + 4);

  /** The socket keeps the namespace alive until it is closed. */
  constructor(namespace: NetworkNamespace) {
    this.#socket = openNetlinkSocket(namespace, 'route');
  }

  /**
   * Returns true if the request succeeded, and false if it failed with one of the `tolerated` errors.
   * @throws PlumpError PLUMP_SYSTEM for any other error
   */
  send({ what, type, flags, body }: RouteRequest, ...tolerated: readonly ErrnoName[]): boolean {
    const { fd } = this.#socket;
    writeSync(fd, encodeRequest(type, flags | NLM_F.ack, 0, body));
    readSync(fd, this.#reply, 0, this.#reply.length, null);
    const error = this.#reply.readInt32LE(NETLINK_HEADER_BYTES);
    if (error === 0) return true;
    if (tolerated.some((name) => os.constants.errno[name] === -error)) return false;
    throw new PlumpError('PLUMP_SYSTEM', `cannot ${what}: ${getSystemErrorMessage(error)}`);
  }

  [Symbol.dispose](): void {
    this.#socket[Symbol.dispose]();
  }
}
