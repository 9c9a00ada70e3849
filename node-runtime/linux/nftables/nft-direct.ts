// Runs the agent's nft(8) commands over netlink, on a member that has neither the nft program nor libnftables.
import { dlopen } from 'node:ffi';
import { readSync, writeSync } from 'node:fs';
import { getSystemErrorMessage } from 'node:util';
import { PlumpError } from '../../base/errors.ts';
import type { NetworkNamespace } from '../netns.ts';
import { FAMILIES, MESSAGE, type NftMessage, translateCommands } from './commands.ts';
import { attribute, attributesOf, formatKey } from './values.ts';

const AF_NETLINK = 16;
/** SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK. */
const RAW = 3 | 0o2000000 | 0o4000;
const NETLINK_NETFILTER = 12;
const NFNL_SUBSYS_NFTABLES = 10;
const BATCH = { begin: 16, end: 17 } as const;
const NLMSG_ERROR = 2;
const NLMSG_DONE = 3;
const FLAG = { request: 1, dump: 0x300, create: 0x400, append: 0x800 } as const;
/** A `struct nlmsghdr` and a `struct nfgenmsg`. */
const HEADER_BYTES = 20;
/** The kernel sends no larger part of a dump. */
const RECEIVE_BYTES = 32_768;

const { functions: libc } = dlopen(null, {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
});

/**
 * Runs commands as one transaction, or runs one `list` command. A listed set shows only its elements, and a listed
 * table only its comment.
 * @throws PlumpError PLUMP_SYSTEM for unknown syntax or a refusal by the kernel. Nothing has changed then.
 */
export function runNftDirect(namespace: NetworkNamespace, commands: string): string {
  const line = commands.trim();
  const [, familyName, table = '', set] = /^list (?:table|set|map) (inet|ip) (\S+)(?: (\w+))?$/.exec(line) ?? [];
  if (familyName === undefined) {
    commit(namespace, translateCommands(commands));
    return '';
  }
  const attributes = [attribute(1, table), ...(set === undefined ? [] : [attribute(2, set)])];
  const get = (type: number, flags = 0): Buffer[] => {
    const message = { line, type, family: FAMILIES[familyName] ?? 0, attributes };
    return exchange(namespace, encode(message, flags, 0), [message]);
  };
  if (set !== undefined) return formatSet(get(MESSAGE.getSet)[0], get(MESSAGE.getElements, FLAG.dump));
  const [comment] = attributesOf(get(MESSAGE.getTable)[0], 6);
  return comment === undefined ? '' : `comment "${comment.toString('utf8', 2, comment.length - 1)}"\n`;
}

function commit(namespace: NetworkNamespace, messages: readonly NftMessage[]): void {
  const flagsOf = ({ type }: NftMessage): number => {
    if (type === MESSAGE.deleteTable || type === MESSAGE.deleteElements) return 0;
    return type === MESSAGE.newRule ? FLAG.create | FLAG.append : FLAG.create;
  };
  const batch = messages.map((message, i) => encode(message, flagsOf(message), i));
  const mark = (type: number) => frame(type, 0, messages.length, [0, 0, 0, NFNL_SUBSYS_NFTABLES], []);
  exchange(namespace, Buffer.concat([mark(BATCH.begin), ...batch, mark(BATCH.end)]), messages);
}

function encode({ type, family, attributes }: NftMessage, flags: number, sequence: number): Buffer {
  return frame((NFNL_SUBSYS_NFTABLES << 8) | type, flags, sequence, [family, 0, 0, 0], attributes);
}

function frame(type: number, flags: number, sequence: number, nfgenmsg: number[], body: readonly Buffer[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(HEADER_BYTES - nfgenmsg.length), Buffer.from(nfgenmsg), ...body]);
  bytes.writeUInt32LE(bytes.length, 0);
  bytes.writeUInt16LE(type, 4);
  bytes.writeUInt16LE(flags | FLAG.request, 6);
  bytes.writeUInt32LE(sequence, 8);
  return bytes;
}

/**
 * Returns the attributes of each reply. The kernel handles requests during the write and continues a dump during each
 * read, so an empty socket means that everything is done.
 * @param messages the requests by their sequence numbers.
 */
function exchange(namespace: NetworkNamespace, request: Buffer, messages: readonly NftMessage[]): Buffer[] {
  const fd = namespace.run(() => libc.socket(AF_NETLINK, RAW, NETLINK_NETFILTER));
  if (fd < 0) throw new PlumpError('PLUMP_SYSTEM', `cannot open a netfilter socket in ${namespace.path}`);
  try {
    writeSync(fd, request);
    const replies: Buffer[] = [];
    for (let bytes = receive(fd); bytes.length > 0; bytes = receive(fd))
      for (let at = 0; at < bytes.length; at += (bytes.readUInt32LE(at) + 3) & ~3) {
        const type = bytes.readUInt16LE(at + 4);
        if (type !== NLMSG_ERROR && type !== NLMSG_DONE)
          replies.push(bytes.subarray(at + HEADER_BYTES, at + bytes.readUInt32LE(at)));
        else if (bytes.readInt32LE(at + 16) < 0) {
          const what = messages[bytes.readUInt32LE(at + 8)]?.line ?? 'the transaction';
          throw new PlumpError(
            'PLUMP_SYSTEM',
            `nftables refused '${what}': ${getSystemErrorMessage(bytes.readInt32LE(at + 16))}`,
          );
        }
      }
    return replies;
  } finally {
    libc.close(fd);
  }
}

function receive(fd: number): Buffer {
  const bytes = Buffer.alloc(RECEIVE_BYTES);
  try {
    return bytes.subarray(0, readSync(fd, bytes, 0, bytes.length, null));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return Buffer.alloc(0);
    throw error;
  }
}

function formatSet(set: Buffer | undefined, dump: readonly Buffer[]): string {
  const field = (element: Buffer, part: number, typeAttribute: number): string[] => {
    const [bytes] = attributesOf(attributesOf(element, part)[0], 1);
    return bytes === undefined ? [] : [formatKey(bytes, attributesOf(set, typeAttribute)[0]?.readUInt32BE(0) ?? 0)];
  };
  const elements = dump.flatMap((reply) => attributesOf(attributesOf(reply, 3)[0], 1));
  return elements.map((element) => `${[...field(element, 1, 4), ...field(element, 2, 6)].join(' : ')}\n`).join('');
}
