// Encodes and decodes the UDP datagrams that balancers exchange.
import { PlumpError } from '../../../common/base/errors.ts';
import {
  ASK_REASONS,
  ENTRY_BYTES,
  ENTRY_FIELDS,
  FIELD,
  FLAG,
  type Handle,
  LAYOUT_BYTES,
  LOAD_DATAGRAM_BYTES,
  type LoadMessage,
  MAX_ENTRIES,
} from '../../../common/model/member/load-message.ts';
import { PROTOCOL } from '../../../common/model/member/member.ts';
import { MAX_CORE_PERCENT } from '../../../common/model/cpu/speed.ts';

/**
 * The layout, with big-endian numbers:
 *
 *     'L'  protocol u8  kind u8  entries u8  |  body of the kind  |  entry*
 *     ask: seq u32  reason u8  jobs u16  weight u16  memory u32 (MB)  mean u32
 *     queue: seq u32  jobs u16  weight u16  memory u32 (MB)  up to u16 (CPUs)  flags u8
 *     grant: seq u32  jobs u16  promised u32      release: seq u32  jobs u16
 *     entry: member 8  version u32  age u16 (10 ms)  work u32  speed u16  cpus u16  free u32 (MB)  flags u8
 *            and, with the flag HAS_LAYOUT:  cores u16  fast cores u16  fast u16 (%)  slow u16 (%)
 *
 * A member is identified by the 64 bits of its overlay address that derive from its key. WireGuard authenticates the
 * source address of a datagram, and the first entry must belong to that sender.
 */
const MAGIC = 0x4c;
const KINDS = ['push', 'pull', 'ask', 'grant', 'release', 'queue'] as const;
const HAS_LAYOUT = 0x80;
const LAYOUT_FIELDS = ['cores', 'fastCores', 'fastPercent', 'slowPercent'] as const;
const QUEUE_FLAG = { isReserved: 1, holds: 2 } as const;
const AGE_MS = 10;
const MAX_U16 = 0xffff;
const MAX_I32 = 0x7fff_ffff;
/** The size of the header in bytes. */
const HEADER_BYTES = 4;

/** Maps between overlay addresses and this agent's member handles. */
export interface HandleBook {
  /** Returns the 64 identifying bits of a member's overlay address. */
  idOf(member: Handle): bigint;
  /** Returns the handle of a member, or undefined if it is unknown. */
  handleOf(id: bigint): Handle | undefined;
}

/** Encodes a message. Values that are too large for their field are clamped. */
export function encodeLoad(message: LoadMessage, book: HandleBook): Buffer {
  const count = message.entries.length / ENTRY_FIELDS;
  if (count > MAX_ENTRIES) throw new RangeError(`a load datagram holds ${MAX_ENTRIES} entries, not ${count}`);
  const out = Buffer.alloc(LOAD_DATAGRAM_BYTES);
  out.writeUInt8(MAGIC, 0);
  out.writeUInt8(PROTOCOL, 1);
  out.writeUInt8(KINDS.indexOf(message.kind), 2);
  out.writeUInt8(count, 3);
  let at = writeBody(out, message);
  for (let from = 0; from < message.entries.length; from += ENTRY_FIELDS)
    at = writeEntry(out, at, message.entries, from, book);
  return out.subarray(0, at);
}

/**
 * Decodes a datagram strictly: every field must be in range and no bytes may be left over. Entries of unknown members
 * are dropped, because only the membership protocol introduces members.
 * @param sender the member that sent the datagram; the first entry must be its own
 * @throws PlumpError PLUMP_PROTOCOL naming the invalid field
 */
export function decodeLoad(bytes: Buffer, sender: Handle, book: HandleBook): LoadMessage {
  if (bytes.length < HEADER_BYTES || bytes.length > LOAD_DATAGRAM_BYTES || bytes.readUInt8(0) !== MAGIC)
    throw invalid('magic byte or size');
  if (bytes.readUInt8(1) !== PROTOCOL) throw invalid('protocol');
  const kind = KINDS[bytes.readUInt8(2)];
  if (kind === undefined) throw invalid('kind');
  const count = bytes.readUInt8(3);
  const body = BODY[kind];
  if (count < 1 || bytes.length < HEADER_BYTES + body.bytes) throw invalid('length');
  const entries = readEntries(bytes, HEADER_BYTES + body.bytes, count, book);
  if (entries.length === 0 || entries[FIELD.member] !== sender)
    throw invalid('first entry: it does not belong to the sender');
  return body.read(bytes, entries);
}

function writeBody(out: Buffer, message: LoadMessage): number {
  if (message.kind === 'push' || message.kind === 'pull') return HEADER_BYTES;
  let at = out.writeUInt32BE(message.seq, HEADER_BYTES);
  if (message.kind === 'ask') at = out.writeUInt8(ASK_REASONS.indexOf(message.reason), at);
  at = out.writeUInt16BE(Math.min(MAX_U16, message.jobs), at);
  if (message.kind === 'grant') return out.writeUInt32BE(clampU31(message.promised), at);
  if (message.kind === 'release') return at;
  at = out.writeUInt16BE(Math.min(MAX_U16, message.weight), at);
  at = out.writeUInt32BE(clampU31(message.memoryMB), at);
  if (message.kind === 'ask') return out.writeUInt32BE(clampU31(message.mean), at);
  at = out.writeUInt16BE(Math.min(MAX_U16, message.upTo), at);
  return out.writeUInt8((message.isReserved ? QUEUE_FLAG.isReserved : 0) | (message.holds ? QUEUE_FLAG.holds : 0), at);
}

type Body = { readonly bytes: number; readonly read: (bytes: Buffer, entries: Int32Array) => LoadMessage };

const BODY: Record<(typeof KINDS)[number], Body> = {
  push: { bytes: 0, read: (_bytes, entries) => ({ kind: 'push', entries }) },
  pull: { bytes: 0, read: (_bytes, entries) => ({ kind: 'pull', entries }) },
  ask: { bytes: 17, read: readAsk },
  queue: { bytes: 15, read: readQueue },
  grant: {
    bytes: 10,
    read: (bytes, entries) => ({
      kind: 'grant',
      ...seqJobs(bytes, HEADER_BYTES + 4),
      promised: u31(bytes, HEADER_BYTES + 6, 'promised work'),
      entries,
    }),
  },
  release: { bytes: 6, read: (bytes, entries) => ({ kind: 'release', ...seqJobs(bytes, HEADER_BYTES + 4), entries }) },
};

function readAsk(bytes: Buffer, entries: Int32Array): LoadMessage {
  const reason = ASK_REASONS[bytes.readUInt8(HEADER_BYTES + 4)];
  const { seq, jobs } = seqJobs(bytes, HEADER_BYTES + 5);
  const weight = bytes.readUInt16BE(HEADER_BYTES + 7);
  if (reason === undefined) throw invalid('reason');
  if (jobs === 0 || weight === 0) throw invalid('request: zero jobs or zero weight');
  const memoryMB = u31(bytes, HEADER_BYTES + 9, 'memory');
  return { kind: 'ask', seq, reason, jobs, weight, memoryMB, mean: u31(bytes, HEADER_BYTES + 13, 'mean'), entries };
}

function readQueue(bytes: Buffer, entries: Int32Array): LoadMessage {
  const { seq, jobs } = seqJobs(bytes, HEADER_BYTES + 4);
  const weight = bytes.readUInt16BE(HEADER_BYTES + 6);
  const memoryMB = u31(bytes, HEADER_BYTES + 8, 'memory');
  const upTo = bytes.readUInt16BE(HEADER_BYTES + 12);
  const flags = bytes.readUInt8(HEADER_BYTES + 14);
  if (jobs === 0 || weight === 0) throw invalid('request: zero jobs or zero weight');
  if (flags > (QUEUE_FLAG.isReserved | QUEUE_FLAG.holds)) throw invalid('flags field');
  const [isReserved, holds] = [(flags & QUEUE_FLAG.isReserved) !== 0, (flags & QUEUE_FLAG.holds) !== 0];
  return { kind: 'queue', seq, jobs, weight, memoryMB, isReserved, upTo, holds, entries };
}

function seqJobs(bytes: Buffer, jobsAt: number): { readonly seq: number; readonly jobs: number } {
  return { seq: bytes.readUInt32BE(HEADER_BYTES), jobs: bytes.readUInt16BE(jobsAt) };
}

function writeEntry(out: Buffer, to: number, entries: Int32Array, from: number, book: HandleBook): number {
  const field = (name: keyof typeof FIELD) => Math.max(0, entries[from + FIELD[name]] as number);
  let at = out.writeBigUInt64BE(book.idOf(field('member')), to);
  at = out.writeUInt32BE(field('version'), at);
  at = out.writeUInt16BE(Math.min(MAX_U16, Math.round(field('ageMs') / AGE_MS)), at);
  at = out.writeUInt32BE(field('work'), at);
  at = out.writeUInt16BE(Math.min(MAX_U16, field('speed')), at);
  at = out.writeUInt16BE(Math.min(MAX_U16, field('cpus')), at);
  at = out.writeUInt32BE(field('freeMB'), at);
  if (field('cores') === 0) return out.writeUInt8(field('flags'), at);
  at = out.writeUInt8(field('flags') | HAS_LAYOUT, at);
  for (const name of LAYOUT_FIELDS) at = out.writeUInt16BE(field(name), at);
  return at;
}

function readEntries(bytes: Buffer, start: number, count: number, book: HandleBook): Int32Array {
  const list = new Int32Array(count * ENTRY_FIELDS);
  let taken = 0;
  let at = start;
  for (let i = 0; i < count; i++) {
    if (at + ENTRY_BYTES > bytes.length) throw invalid('length');
    const member = book.handleOf(bytes.readBigUInt64BE(at));
    const speed = bytes.readUInt16BE(at + 18);
    const cpus = bytes.readUInt16BE(at + 20);
    if (speed === 0 || cpus === 0) throw invalid('entry: zero speed or zero CPUs');
    const flags = bytes.readUInt8(at + 26) & ~HAS_LAYOUT;
    const layout = bytes.readUInt8(at + 26) === flags ? [] : readLayout(bytes, at + ENTRY_BYTES, cpus);
    if (flags > (FLAG.blocked | FLAG.pressed | FLAG.held)) throw invalid('flags field');
    const age = bytes.readUInt16BE(at + 12) * AGE_MS;
    const version = u31(bytes, at + 8, 'version');
    const entry = [
      0,
      version,
      age,
      u31(bytes, at + 14, 'work'),
      speed,
      cpus,
      u31(bytes, at + 22, 'free memory'),
      flags,
      ...layout,
    ];
    at += ENTRY_BYTES + (layout.length === 0 ? 0 : LAYOUT_BYTES);
    if (member === undefined) continue;
    entry[FIELD.member] = member;
    list.set(entry, taken++ * ENTRY_FIELDS);
  }
  if (at !== bytes.length) throw invalid('length');
  return list.subarray(0, taken * ENTRY_FIELDS);
}

function readLayout(bytes: Buffer, at: number, cpus: number): number[] {
  if (at + LAYOUT_BYTES > bytes.length) throw invalid('length');
  const layout = LAYOUT_FIELDS.map((_, i) => bytes.readUInt16BE(at + 2 * i));
  const [cores = 0, fastCores = 0, fast = 0, slow = 0] = layout;
  if (layout.includes(0) || cores > cpus || fastCores > cores || slow > fast || fast > MAX_CORE_PERCENT)
    throw invalid('core layout');
  return layout;
}

/** Reads a 32-bit number that must also fit a signed one, because entries are stored in an Int32Array. */
function u31(bytes: Buffer, at: number, what: string): number {
  const value = bytes.readUInt32BE(at);
  if (value > MAX_I32) throw invalid(what);
  return value;
}

function clampU31(value: number): number {
  return Math.max(0, Math.min(MAX_I32, Math.round(value)));
}

function invalid(what: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `load datagram has an invalid ${what}`);
}
