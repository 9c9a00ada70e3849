// Encodes and decodes a member's entry inside a gossip update.
import { ABIS } from '../../../common/model/cpu/architecture.ts';
import { CPU_FLAGS } from '../../../common/model/cpu/cpu-flags.ts';
import { CPU_VENDORS, type CpuModel } from '../../../common/model/cpu/cpu-model.ts';
import { ENTRY_LIMITS as LIMIT } from '../../../common/model/member/gossip-message.ts';
import type { Endpoint, MemberEntry } from '../../../common/model/member/member.ts';
import { type Reader, invalidField } from './reader.ts';
import { Writer } from './writer.ts';

const KINDS = ['node', 'head'] as const;
const FLAG_BYTES = Math.ceil(CPU_FLAGS.length / 8);
export const ID_BYTES = 32;
const TEXTS = ['role', 'name', 'image', 'release', 'kernel', 'criu'] as const;
/**
 * The characters that each text field may not contain. The writer replaces them, because a host name can contain
 * anything, and the reader rejects them.
 */
const FORBIDDEN = {
  role: /[^a-z-]/g,
  name: /[^\w.-]/g,
  image: /[^\w.-]/g,
  release: /[^\w.-]/g,
  kernel: /[^\x21-\x7e]/g,
  criu: /[^\x21-\x7e]/g,
} as const;

/** No entry is larger than a datagram. */
const MAX_ENTRY_BYTES = 1200;
/** Gossip sends each entry a dozen times, and entries are immutable. */
const encoded = new WeakMap<MemberEntry, Uint8Array>();

/** Returns an entry's bytes, without its id and overlay address, which follow from the enclosing update. */
export function entryBytes(entry: MemberEntry): Uint8Array {
  const known = encoded.get(entry);
  if (known !== undefined) return known;
  const out = new Writer(MAX_ENTRY_BYTES);
  writeEntry(out, entry);
  const bytes = Uint8Array.from(out.done());
  encoded.set(entry, bytes);
  return bytes;
}

function writeEntry(out: Writer, entry: MemberEntry): void {
  out.u32(entry.incarnation);
  out.u32(entry.version);
  out.u8(entry.protocol);
  out.u16(entry.number);
  out.u8(entry.mapped ? 1 : 0);
  out.u32(entry.booted);
  out.u8(KINDS.indexOf(entry.kind));
  out.u8(ABIS.indexOf(entry.abi));
  for (const field of TEXTS) out.text((entry[field] ?? '').replace(FORBIDDEN[field], '-').slice(0, LIMIT[field]));
  out.u16(Math.min(entry.cpus, 0xffff));
  out.u32(entry.memoryMB);
  out.raw(packFlags(entry.cpuFlags));
  out.u32(entry.xsave.mask);
  out.u32(entry.xsave.bytes);
  out.u32(entry.xsaveDisabled);
  writeCpuModel(out, entry.cpuModel);
  writeCondition(out, entry);
  out.u32(entry.pidMax ?? 0);
  writeEndpoints(out, entry.endpoints.slice(0, LIMIT.endpoints));
  const macs = entry.macs.slice(0, LIMIT.macs);
  out.u8(macs.length);
  for (const mac of macs) out.raw(Buffer.from(mac.replaceAll(':', ''), 'hex'));
}

/** Reads what {@link entryBytes} returned. */
export function readEntry(from: Reader, id: string, overlay: string): MemberEntry {
  return {
    id,
    overlay,
    incarnation: from.u32('incarnation'),
    version: from.u32('version'),
    protocol: from.u8('protocol'),
    number: from.u16('number'),
    mapped: from.u8('mapped', 1) === 1,
    booted: from.u32('boot time'),
    kind: KINDS[from.u8('kind', KINDS.length - 1)] ?? 'node',
    abi: ABIS[from.u8('ABI', ABIS.length - 1)] ?? 'amd64',
    role: readText(from, 'role'),
    name: readText(from, 'name'),
    image: readText(from, 'image'),
    release: readText(from, 'release'),
    kernel: readText(from, 'kernel'),
    criu: readText(from, 'criu'),
    cpus: from.u16('CPUs'),
    memoryMB: from.u32('memory'),
    cpuFlags: unpackFlags(from.raw(FLAG_BYTES, 'CPU flags')),
    xsave: { mask: from.u32('XSAVE mask'), bytes: from.u32('XSAVE size') },
    xsaveDisabled: from.u32('disabled XSAVE mask'),
    cpuModel: readCpuModel(from),
    ...readCondition(from),
    ...readPidLimit(from),
    endpoints: readEndpoints(from),
    macs: Array.from({ length: from.u8('MACs', LIMIT.macs) }, () =>
      from
        .raw(6, 'MAC')
        .toString('hex')
        .replace(/..(?=.)/g, '$&:'),
    ),
  };
}

/** Writes a public key as 32 bytes. */
export function writeId(out: Writer, id: string): void {
  const bytes = Buffer.from(id, 'base64');
  if (bytes.length !== ID_BYTES)
    throw new RangeError(`cannot encode '${id}': it is not a key of ${ID_BYTES} bytes in base64`);
  out.raw(bytes);
}

export function readId(from: Reader): string {
  return from.raw(ID_BYTES, 'key').toString('base64');
}

function readText(from: Reader, field: (typeof TEXTS)[number]): string {
  const text = from.raw(from.u8(field, LIMIT[field]), field).toString('latin1');
  if (text.search(FORBIDDEN[field]) >= 0) throw invalidField(field);
  return text;
}

function writeCpuModel(out: Writer, { vendor, family, model, stepping, l2KB }: CpuModel): void {
  out.u8(CPU_VENDORS.indexOf(vendor));
  out.u16(family);
  out.u8(model);
  out.u8(stepping);
  out.u16(l2KB);
}

function readCpuModel(from: Reader): CpuModel {
  return {
    vendor: CPU_VENDORS[from.u8('CPU vendor', CPU_VENDORS.length - 1)] ?? 'unknown',
    family: from.u16('CPU family'),
    model: from.u8('CPU model'),
    stepping: from.u8('CPU stepping'),
    l2KB: from.u16('L2 cache'),
  };
}

/** Zero stands for a value that is unknown. */
function writeCondition(out: Writer, { linkMbit = 0, temperatureC = 0, wifi, onBattery }: MemberEntry): void {
  out.u16(Math.min(linkMbit, 0xffff));
  out.u8(temperatureC);
  out.u8(Number(wifi === true) + 2 * Number(onBattery === true));
}

function readCondition(from: Reader): Pick<MemberEntry, 'linkMbit' | 'temperatureC' | 'wifi' | 'onBattery'> {
  const [linkMbit, temperatureC, flags] = [from.u16('link speed'), from.u8('temperature'), from.u8('condition', 3)];
  return {
    ...(linkMbit > 0 && { linkMbit }),
    ...(temperatureC > 0 && { temperatureC }),
    ...((flags & 1) !== 0 && { wifi: true }),
    ...((flags & 2) !== 0 && { onBattery: true }),
  };
}

function readPidLimit(from: Reader): Pick<MemberEntry, 'pidMax'> {
  const pidMax = from.u32('pid_max');
  return pidMax > 0 ? { pidMax } : {};
}

function writeEndpoints(out: Writer, endpoints: readonly Endpoint[]): void {
  out.u8(endpoints.length);
  for (const { address, port, prefix } of endpoints) {
    out.raw(Buffer.from(address.split('.').map(Number)));
    out.u16(port);
    out.u8(prefix);
  }
}

function readEndpoints(from: Reader): Endpoint[] {
  return Array.from({ length: from.u8('endpoints', LIMIT.endpoints) }, () => {
    const endpoint = {
      address: from.raw(4, 'address').join('.'),
      port: from.u16('port'),
      prefix: from.u8('prefix', 32),
    };
    const first = Number(endpoint.address.split('.')[0]);
    if (first === 0 || first === 127 || first >= 224 || endpoint.port === 0) throw invalidField('endpoint');
    return endpoint;
  });
}

function packFlags(flags: readonly string[]): Uint8Array {
  const bits = new Uint8Array(FLAG_BYTES);
  for (const flag of flags) {
    const bit = CPU_FLAGS.indexOf(flag);
    if (bit >= 0) bits[bit >> 3] = (bits[bit >> 3] ?? 0) | (1 << (bit & 7));
  }
  return bits;
}

function unpackFlags(bits: Uint8Array): string[] {
  return CPU_FLAGS.filter((_, bit) => ((bits[bit >> 3] ?? 0) >> (bit & 7)) & 1).sort();
}
