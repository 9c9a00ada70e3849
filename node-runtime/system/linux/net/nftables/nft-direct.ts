// Runs the agent's nft(8) commands over netlink. That is far quicker than the program, which 32-bit nodes lack.
import { dlopen } from 'node:ffi';
import { writeSync } from 'node:fs';
import { getSystemErrorMessage } from 'node:util';
import { PlumpError } from '../../../../common/base/errors.ts';
import { type NetlinkSocket, openNetlinkSocket } from '../netlink-socket.ts';
import { aligned, attributesOf, encodeRequest, NETLINK_HEADER_BYTES, NLM_F } from '../netlink.ts';
import type { NetworkNamespace } from '../netns.ts';
import { FAMILIES, MESSAGE, type NftMessage, translateCommands } from './commands.ts';
import { attribute, formatKey } from './values.ts';

const NFNL_SUBSYS_NFTABLES = 10;
const BATCH = { begin: 16, end: 17 } as const;
const NLMSG_ERROR = 2;
const NLMSG_DONE = 3;
/** A `struct nlmsghdr` and a `struct nfgenmsg`. */
const HEADER_BYTES = NETLINK_HEADER_BYTES + 4;
/** The kernel sends no larger part of a dump. */
const RECEIVE_BYTES = 32_768;

const { functions: libc } = dlopen(null, {
  recv: { arguments: ['i32', 'pointer', 'u64', 'i32'], return: 'i64' },
});

/** Runs commands on a socket of their own. See {@link NftSocket.run}. */
export function runNftDirect(namespace: NetworkNamespace, commands: string): string {
  using socket = new NftSocket(namespace);
  return socket.run(commands);
}

/** Frequent commands should share one socket, because closing it after a deletion waits for an RCU grace period. */
export class NftSocket implements Disposable {
  readonly #socket: NetlinkSocket;
  readonly #received = Buffer.alloc(RECEIVE_BYTES);
  #isClosed = false;

  constructor(namespace: NetworkNamespace) {
    this.#socket = openNetlinkSocket(namespace, 'netfilter');
  }

  /**
   * Runs commands as one transaction, or runs one `list` command. A listed set shows only its elements, and a listed
   * table only its comment.
   * @throws PlumpError PLUMP_SYSTEM for unknown syntax or a refusal by the kernel. Nothing has changed then.
   */
  run(commands: string): string {
    const line = commands.trim();
    const [, familyName, table = '', set] = /^list (?:table|set|map) (inet|ip) (\S+)(?: (\w+))?$/.exec(line) ?? [];
    if (familyName === undefined) {
      const messages = translateCommands(commands);
      this.#exchange(encodeBatch(messages), messages);
      return '';
    }
    const attributes = [attribute(1, table), ...(set === undefined ? [] : [attribute(2, set)])];
    const get = (type: number, flags = 0): Buffer[] => {
      const message = { line, type, family: FAMILIES[familyName] ?? 0, attributes };
      return this.#exchange(encode(message, flags, 0), [message]);
    };
    if (set !== undefined) return formatSet(get(MESSAGE.getSet)[0], get(MESSAGE.getElements, NLM_F.dump));
    const [comment] = attributesOf(get(MESSAGE.getTable)[0], 6);
    return comment === undefined ? '' : `comment "${comment.toString('utf8', 2, comment.length - 1)}"\n`;
  }

  [Symbol.dispose](): void {
    if (!this.#isClosed) this.#socket[Symbol.dispose]();
    this.#isClosed = true;
  }

  /** The kernel handles requests during the write and continues a dump during each read, so no call waits. */
  #exchange(request: Buffer, messages: readonly NftMessage[]): Buffer[] {
    if (this.#isClosed) throw new PlumpError('PLUMP_STOPPED', 'the netfilter socket is closed');
    const { fd } = this.#socket;
    writeSync(fd, request);
    const datagrams: Buffer[] = [];
    for (let length: number; (length = Number(libc.recv(fd, this.#received, BigInt(RECEIVE_BYTES), 0))) > 0; )
      datagrams.push(Buffer.from(this.#received.subarray(0, length)));
    return datagrams.flatMap((bytes) => repliesIn(bytes, messages));
  }
}

function encodeBatch(messages: readonly NftMessage[]): Buffer {
  const flagsOf = ({ type }: NftMessage): number => {
    if (type === MESSAGE.deleteTable || type === MESSAGE.deleteElements) return 0;
    return type === MESSAGE.newRule ? NLM_F.create | NLM_F.append : NLM_F.create;
  };
  const batch = messages.map((message, i) => encode(message, flagsOf(message), i));
  const mark = (type: number) => frame(type, 0, messages.length, [0, 0, 0, NFNL_SUBSYS_NFTABLES], []);
  return Buffer.concat([mark(BATCH.begin), ...batch, mark(BATCH.end)]);
}

function encode({ type, family, attributes }: NftMessage, flags: number, sequence: number): Buffer {
  return frame((NFNL_SUBSYS_NFTABLES << 8) | type, flags, sequence, [family, 0, 0, 0], attributes);
}

function frame(type: number, flags: number, sequence: number, nfgenmsg: number[], body: readonly Buffer[]): Buffer {
  return encodeRequest(type, flags, sequence, Buffer.from(nfgenmsg), ...body);
}

/** Returns the attributes of each reply in a datagram. @param messages the requests by their sequence numbers */
function repliesIn(bytes: Buffer, messages: readonly NftMessage[]): Buffer[] {
  const replies: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += aligned(bytes.readUInt32LE(at))) {
    const type = bytes.readUInt16LE(at + 4);
    if (type !== NLMSG_ERROR && type !== NLMSG_DONE)
      replies.push(bytes.subarray(at + HEADER_BYTES, at + bytes.readUInt32LE(at)));
    else if (bytes.readInt32LE(at + NETLINK_HEADER_BYTES) < 0) {
      const what = messages[bytes.readUInt32LE(at + 8)]?.line ?? 'the transaction';
      const reason = getSystemErrorMessage(bytes.readInt32LE(at + NETLINK_HEADER_BYTES));
      throw new PlumpError('PLUMP_SYSTEM', `nftables refused '${what}': ${reason}`);
    }
  }
  return replies;
}

function formatSet(set: Buffer | undefined, dump: readonly Buffer[]): string {
  const field = (element: Buffer, part: number, typeAttribute: number): string[] => {
    const [bytes] = attributesOf(attributesOf(element, part)[0], 1);
    return bytes === undefined ? [] : [formatKey(bytes, attributesOf(set, typeAttribute)[0]?.readUInt32BE(0) ?? 0)];
  };
  const elements = dump.flatMap((reply) => attributesOf(attributesOf(reply, 3)[0], 1));
  return elements.map((element) => `${[...field(element, 1, 4), ...field(element, 2, 6)].join(' : ')}\n`).join('');
}
