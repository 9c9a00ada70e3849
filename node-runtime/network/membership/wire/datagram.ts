// Encodes and decodes gossip datagrams: one message plus piggybacked updates.
import {
  type Digest,
  type GossipState,
  IDS_PER_MESSAGE,
  type Message,
  type Update,
} from '../../../common/model/member/gossip-message.ts';
import { type MemberEntry, PROTOCOL } from '../../../common/model/member/member.ts';
import { entryBytes, ID_BYTES, readEntry, readId, writeId } from './entry.ts';
import { Reader, invalidField } from './reader.ts';
import { Writer } from './writer.ts';

/** The maximum size of a datagram. With its IPv6 and UDP headers it fits well within the overlay's MTU of 1420. */
export const DATAGRAM_BYTES = 1200;

/**
 * The layout follows. The first three fields must never change, so that incompatible members can be identified.
 *
 *     'P'  protocol u8  image text  |  kind u8  body  |  updates u8  update*
 *     update: state u8 (+ 16 with an entry)  id 32  incarnation u32  [by 32: suspect, dead]  [entry]
 *
 * Numbers are big-endian. A text is preceded by its length in one byte. An id is the 32 bytes of a WireGuard key.
 */
const MAGIC = 0x50;
const KINDS = ['ping', 'ack', 'nack', 'ping-req', 'gossip', 'sync', 'want'] as const;
const STATES = ['alive', 'suspect', 'dead', 'left'] as const satisfies readonly GossipState[];
const WITH_ENTRY = 16;
const MAX_UPDATES = 64;

/** An encoded datagram, and the number of offered updates that it contains. */
export interface Encoded {
  readonly bytes: Buffer;
  readonly sent: number;
}

/** Encodes a message and as many of `offered`, in order, as fit into {@link DATAGRAM_BYTES}. */
export function encodeDatagram(message: Message, image: string, offered: readonly Update[]): Encoded {
  const out = new Writer(DATAGRAM_BYTES);
  out.u8(MAGIC);
  out.u8(PROTOCOL);
  out.text(image.slice(0, 32));
  writeMessage(out, message);
  const count = out.length;
  out.u8(0);
  let sent = 0;
  for (const update of offered) {
    if (sent === MAX_UPDATES || out.length + sizeOf(update) > DATAGRAM_BYTES) break;
    writeUpdate(out, update);
    sent++;
  }
  out.setU8(count, sent);
  return { bytes: out.done(), sent };
}

type KnownEntry = (id: string) => MemberEntry | undefined;

/** A decoded datagram. It is `foreign` if its sender uses another protocol version. */
export type Decoded =
  | { readonly kind: 'ours'; readonly message: Message; readonly updates: readonly Update[] }
  | { readonly kind: 'foreign'; readonly protocol: number; readonly image: string };

/**
 * Decodes a datagram strictly: every field must be within its bounds, and no bytes may remain.
 * @param overlayOf derives the overlay address from a key, so that an entry cannot claim another address
 * @param knownEntry returns the entry that we have of a member. Most updates repeat it, and are then not decoded.
 * @throws PlumpError PLUMP_PROTOCOL that names the invalid field
 */
export function decodeDatagram(
  bytes: Buffer,
  overlayOf: (id: string) => string,
  knownEntry: KnownEntry = () => undefined,
): Decoded {
  const from = new Reader(bytes);
  if (bytes.length > DATAGRAM_BYTES || from.u8('magic') !== MAGIC) throw invalidField('size or magic byte');
  const protocol = from.u8('protocol');
  const image = from.text(32, 'image', /^[\w.-]*$/);
  if (protocol !== PROTOCOL) return { kind: 'foreign', protocol, image };
  const message = readMessage(from);
  const updates = Array.from({ length: from.u8('updates', MAX_UPDATES) }, () =>
    readUpdate(from, overlayOf, knownEntry),
  );
  from.end();
  return { kind: 'ours', message, updates };
}

function writeMessage(out: Writer, message: Message): void {
  out.u8(KINDS.indexOf(message.kind));
  if ('seq' in message) out.u32(message.seq);
  if (message.kind === 'ping-req') writeId(out, message.target);
  if (message.kind === 'want') writeList(out, message.ids, (id) => writeId(out, id));
  if (message.kind !== 'sync') return;
  writeBound(out, message.after);
  writeBound(out, message.upto);
  writeList(out, message.digests, (digest) => {
    writeId(out, digest.id);
    out.u8(STATES.indexOf(digest.state));
    out.u32(digest.incarnation);
    out.u32(digest.entryIncarnation);
    out.u32(digest.version);
  });
}

function readMessage(from: Reader): Message {
  const kind = KINDS[from.u8('kind', KINDS.length - 1)] ?? 'gossip';
  switch (kind) {
    case 'ping':
    case 'ack':
    case 'nack':
      return { kind, seq: from.u32('sequence number') };
    case 'ping-req':
      return { kind, seq: from.u32('sequence number'), target: readId(from) };
    case 'gossip':
      return { kind };
    case 'want':
      return { kind, ids: readList(from, () => readId(from)) };
    case 'sync':
      return { kind, after: readBound(from), upto: readBound(from), digests: readList(from, () => readDigest(from)) };
  }
}

function readDigest(from: Reader): Digest {
  return {
    id: readId(from),
    state: STATES[from.u8('state', STATES.length - 1)] ?? 'alive',
    incarnation: from.u32('incarnation'),
    entryIncarnation: from.u32('incarnation'),
    version: from.u32('version'),
  };
}

function sizeOf({ state, entry }: Update): number {
  return 1 + ID_BYTES + 4 + (isAccusation(state) ? ID_BYTES : 0) + (entry === undefined ? 0 : entryBytes(entry).length);
}

function writeUpdate(out: Writer, update: Update): void {
  out.u8(STATES.indexOf(update.state) + (update.entry === undefined ? 0 : WITH_ENTRY));
  writeId(out, update.id);
  out.u32(update.incarnation);
  if (isAccusation(update.state)) writeId(out, update.by);
  if (update.entry !== undefined) out.raw(entryBytes(update.entry));
}

function readUpdate(from: Reader, overlayOf: (id: string) => string, knownEntry: KnownEntry): Update {
  const flags = from.u8('state', WITH_ENTRY + STATES.length - 1);
  const state = STATES[flags & ~WITH_ENTRY];
  if (state === undefined) throw invalidField('state');
  const id = readId(from);
  const update = { id, state, incarnation: from.u32('incarnation'), by: isAccusation(state) ? readId(from) : '' };
  if ((flags & WITH_ENTRY) === 0) {
    if (state === 'alive') throw invalidField('update (state alive without an entry)');
    return update;
  }
  const known = knownEntry(id);
  const isRepeated = known !== undefined && from.skip(entryBytes(known));
  return { ...update, entry: isRepeated ? known : readEntry(from, id, overlayOf(id)) };
}

function isAccusation(state: GossipState): boolean {
  return state === 'suspect' || state === 'dead';
}

function writeList<T>(out: Writer, list: readonly T[], write: (item: T) => void): void {
  out.u8(list.length);
  for (const item of list) write(item);
}

function readList<T>(from: Reader, read: () => T): T[] {
  return Array.from({ length: from.u8('list length', IDS_PER_MESSAGE) }, read);
}

function writeBound(out: Writer, id: string): void {
  out.u8(id === '' ? 0 : 1);
  if (id !== '') writeId(out, id);
}

function readBound(from: Reader): string {
  return from.u8('bound', 1) === 1 ? readId(from) : '';
}
