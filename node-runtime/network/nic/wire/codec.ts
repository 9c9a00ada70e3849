// Encodes DHCP requests and decodes replies. The npm package `dhcp` handles the fixed header.
import knownOptions from 'dhcp/lib/options.js';
import protocol from 'dhcp/lib/protocol.js';
import { messageOf } from '../../../common/base/errors.ts';
import type { DhcpReply, DhcpRequest } from '../../../common/model/net/dhcp.ts';
import { leaseTerms } from './lease-terms.ts';
import { addressBytes, addressOption, malformed, numberOption, OPTION, readOptions, textOption } from './options.ts';

const TYPE = { discover: 1, offer: 2, request: 3, decline: 4, ack: 5, nak: 6, release: 7 } as const;
const BOOTREPLY = 2;
const COOKIE = 0x63825363;
const HEADER_BYTES = 240;
const MAX_REPLY_BYTES = 1500;
/** Old servers drop messages that are shorter than a BOOTP message. */
const MIN_REQUEST_BYTES = 300;
const BROADCAST_FLAG = 0x8000;
const UNSPECIFIED = '0.0.0.0';
const ADVERTISED_MAX_BYTES = 1472;
const REQUESTED_OPTIONS = [
  OPTION.mask,
  OPTION.routers,
  OPTION.dns,
  OPTION.hostname,
  OPTION.domain,
  OPTION.mtu,
  OPTION.broadcast,
  OPTION.ntp,
  OPTION.leaseSeconds,
  OPTION.server,
  OPTION.t1,
  OPTION.t2,
  OPTION.classlessRoutes,
];

// The package's option types lose bytes and stop at a NUL. All options are therefore registered as raw bytes, and
// options.ts parses them.
for (let code = 1; code < 255; code++) knownOptions.opts[code] = { name: `option ${code}`, type: 'UInt8s' };

/** Encodes a client message (RFC 2131 §2). */
export function encodeRequest(request: DhcpRequest): Buffer {
  const ciaddr = request.ciaddr ?? UNSPECIFIED;
  const message = protocol.format({
    op: 1,
    htype: 1,
    hlen: 6,
    hops: 0,
    xid: request.xid,
    secs: Math.min(request.secs, 0xffff),
    // Until the address is set, the kernel would drop a unicast reply.
    flags: ciaddr === UNSPECIFIED ? BROADCAST_FLAG : 0,
    ciaddr,
    yiaddr: UNSPECIFIED,
    siaddr: UNSPECIFIED,
    giaddr: UNSPECIFIED,
    chaddr: request.mac,
    sname: '',
    file: '',
    options: requestOptions(request),
  });
  return Buffer.concat([
    message._data.subarray(0, message._w),
    Buffer.alloc(Math.max(0, MIN_REQUEST_BYTES - message._w)),
  ]);
}

function requestOptions(request: DhcpRequest): Record<number, number[]> {
  const { kind, mac, requested, server, hostname } = request;
  const requestsLease = kind === 'discover' || kind === 'request';
  return {
    [OPTION.type]: [TYPE[kind]],
    [OPTION.clientId]: [1, ...mac.split(':').map((byte) => Number.parseInt(byte, 16))],
    ...(requestsLease
      ? {
          [OPTION.maxSize]: [ADVERTISED_MAX_BYTES >> 8, ADVERTISED_MAX_BYTES & 255],
          [OPTION.wanted]: REQUESTED_OPTIONS,
        }
      : {}),
    ...(requestsLease && hostname !== undefined ? { [OPTION.hostname]: [...Buffer.from(hostname, 'latin1')] } : {}),
    ...(requested === undefined ? {} : { [OPTION.requested]: addressBytes(requested) }),
    ...(server === undefined ? {} : { [OPTION.server]: addressBytes(server) }),
  };
}

/**
 * Decodes a server message.
 * @throws PlumpError PLUMP_PROTOCOL if it is invalid or its terms are unusable
 */
export function decodeReply(bytes: Buffer): DhcpReply {
  if (bytes.length < HEADER_BYTES || bytes.length > MAX_REPLY_BYTES)
    throw malformed(`${bytes.length} bytes long, expected ${HEADER_BYTES} to ${MAX_REPLY_BYTES}`);
  const header = parseHeader(bytes);
  if (header.op !== BOOTREPLY) throw malformed(`op is ${header.op}, not BOOTREPLY`);
  if (header.magicCookie !== COOKIE) throw malformed('wrong magic cookie');
  const options = readOptions(bytes);
  const type = numberOption(options, OPTION.type, 1);
  const { xid } = header;
  const mac = header.chaddr.toLowerCase().replaceAll('-', ':');
  if (type === TYPE.offer || type === TYPE.ack) {
    return { kind: type === TYPE.offer ? 'offer' : 'ack', xid, mac, terms: leaseTerms(header.yiaddr, options) };
  }
  if (type !== TYPE.nak) throw malformed(`the message type is ${type ?? 'missing'}, not OFFER, ACK or NAK`);
  const [server = ''] = addressOption(options, OPTION.server);
  return { kind: 'nak', xid, mac, server, reason: textOption(options, OPTION.message) ?? '' };
}

function parseHeader(bytes: Buffer): ReturnType<typeof protocol.parse> {
  try {
    // The package gets the header only, because options.ts parses the options.
    return protocol.parse(Buffer.concat([bytes.subarray(0, HEADER_BYTES), Buffer.from([255])]));
  } catch (error) {
    throw malformed(messageOf(error));
  }
}
