// Valid frames for the fuzz targets of homefs.
import { zstdCompressSync } from 'node:zlib';
import { BLOCK_PORTS } from '#runtime/common/model/net/ports.ts';

/** Numbers are u32le, bigints u64le, and strings get a NUL. */
export type Field = number | bigint | string;

function bytesOf(fields: readonly Field[]): Buffer {
  const parts = fields.map((field) => {
    if (typeof field === 'string') return Buffer.from(`${field}\0`);
    return Buffer.from((typeof field === 'bigint' ? BigUint64Array.of(field) : Uint32Array.of(field)).buffer);
  });
  return Buffer.concat(parts);
}

export function frame(typeAndFlags: number, ...fields: Field[]): Buffer {
  return frameOf(typeAndFlags, bytesOf(fields));
}

const compressed = (type: number, ...fields: Field[]) => frameOf(0x80_0000 + type, zstdCompressSync(bytesOf(fields)));
const zeros = (words: number): Field[] => Array(words).fill(0n);

function frameOf(typeAndFlags: number, payload: Buffer): Buffer {
  const head = bytesOf([payload.length, typeAndFlags, 0n, 0n, 0n]);
  return Buffer.concat([head, payload, Buffer.alloc(-payload.length & 7)]);
}

const request = (opcode: number, node: bigint, ...body: Field[]) => frame(1, 0, opcode, 7n, node, 0n, 0n, ...body);

/** The ids that a new server gives to the root and to its first two files. */
const [ROOT, FIRST, SECOND] = [1n, 257n, 258n];
const create = (name: string) => request(35, ROOT, 0o102, 0o644, 0, 0, name);
const lock = (opcode: number, owner: bigint, flags: number) =>
  request(opcode, FIRST, 0n, owner, 128n, 128n, 1, 0, flags, 0);

/** The ioctls of system/native/homefs-calls.h, with an argument of zeros. */
const call = (number: number, bytes: number) =>
  request(39, FIRST, 0n, 0, 0xc000_7000 + (bytes << 16) + number, 0n, bytes, bytes, ...Array(bytes / 8).fill(0n));

export const SERVER_CORPUS = [
  // A store, a file of 64 kB that is closed, a read, and a read after a failed fetch.
  [
    frame(14, 200, BLOCK_PORTS.first),
    create('f'),
    request(43, FIRST, 0n, 0n, 65_536n, 0n),
    request(18, FIRST, 0n, 0n, 0n),
    request(15, FIRST, 1n << 63n, 0n, 65_536, 0, 0n, 0n),
    request(130, FIRST, 1n << 63n, 4096n, 32_768, 0, 0n, 0n, 1n, 1, 0),
  ],
  [frame(11, 20_000, 1), compressed(1, 0, 1, 7n, ROOT, 0n, 0n, 'f')],
  [create('f'), call(0xf2, 24), lock(32, 1n, 0), call(0xf1, 48), call(0xf0, 1024)],
  [create('f'), request(16, FIRST, 0n, 0n, 4, 0, 0n, 0, 0, 'abc'), request(15, FIRST, 0n, 0n, 9, 0, 0n, 0n)],
  [create('f'), request(4, FIRST, 0x39, 0, ...Array(7).fill(5n), 0, 0o600, 0n, 0n), request(18, FIRST, 0n, 0n, 0n)],
  [create('f'), request(13, ROOT, FIRST, 'g'), request(10, ROOT, 'f'), request(2, FIRST, 2n), request(1, ROOT, 'g')],
  [create('f'), request(21, FIRST, 2, 0, 'user.a', 'b'), request(22, FIRST, 9, 0, 'user.a'), request(17, ROOT)],
  [create('f'), create('g'), request(47, FIRST, 0n, 0n, SECOND, 1n, 0n, 9n, 0n), request(14, FIRST, 0, 0)],
  // The three kinds of page-changes.h: no change, a mask with its bytes, and a hash with all bytes.
  [
    create('f'),
    request(128, FIRST, 0n, 4095n, 9, 1, 0n, 0n, '\0\x01\x55abcd'),
    request(129, FIRST, 0n, 0n, 0n, 0n, 0n),
  ],
  [create('f'), request(128, FIRST, 0n, 0n, 3, 1, 0n, 0n, '\x02hashhashabc'), frame(9)],
  [create('d-shm'), lock(32, 1n, 0), lock(33, 2n, 0), lock(31, 3n, 0), lock(32, 4n, 1), request(25, FIRST, 0n, 0n, 1n)],
  [
    request(9, ROOT, 0o755, 0, 'd'),
    request(6, FIRST, 'l', '..'),
    request(5, SECOND),
    request(12, FIRST, ROOT, 'l', 'm'),
  ],
  [
    request(27, ROOT, 0n),
    request(28, ROOT, 0n, 0n, 4096, 0, 0n, 0n),
    request(30, ROOT, 0n, 0n),
    request(1, ROOT, '..'),
  ],
].map((frames) => Buffer.concat(frames));

/** A call of system/native/share-calls.h. The body consists of u32 values. */
function shareCall(opcode: number, handle: bigint, body: readonly number[], path = '', data = ''): Buffer {
  const padded = Array.from({ length: 22 }, (_, index) => body[index] ?? 0);
  return frame(1, 7n, handle, 0n, opcode, 0, ...padded, path, data);
}

const [SHARE, FILE] = ['/a/share', '/a/share/f'];
const created = shareCall(35, 1n, [0o102, 0o644], FILE);

export const SHARE_CORPUS = [
  [created, shareCall(16, 1n, [0, 0, 0, 0, 3], '', 'abc'), shareCall(15, 1n, [0, 0, 0, 0, 9]), shareCall(18, 1n, [])],
  [created, shareCall(32, 1n, [0, 0, 1, 0, 0, 0, 9, 0, 1]), shareCall(25, 1n, []), shareCall(4, 1n, [0x39])],
  [
    created,
    shareCall(13, 0n, [], `${SHARE}/g`, FILE),
    shareCall(12, 0n, [], FILE, `${SHARE}/h`),
    shareCall(1, 0n, [], FILE),
  ],
  [shareCall(9, 0n, [0o755], `${SHARE}/d`), shareCall(6, 0n, [], FILE, '..'), shareCall(5, 0n, [], FILE)],
  ['/a', SHARE].flatMap((path, i) => [
    shareCall(27, BigInt(i + 1), [], path),
    shareCall(28, BigInt(i + 1), [0, 0, 0, 0, 999]),
  ]),
].map((frames) => Buffer.concat(frames));

/** A struct block_note for a read of 8 bytes, of which a holder has this many. */
function blockNote(held: number): Field[] {
  const ticket = [0n, 0, held, ...zeros(6)];
  return [1n, 7n, 0n, 0, 8, 0, BLOCK_PORTS.first, ...zeros(2), ...ticket, ...zeros(4 + 5 + 5), 1n, 0n];
}

/** Tickets for the stored block, and for one in two slots. */
export const HOLDER_CORPUS = [bytesOf([0n, 0, 6, ...zeros(6), 1, 2, 258_048, 8192, ...zeros(6)])];
export const ASKER_CORPUS = ['\x03\x01block\0', '\x02'].map((answer) => Buffer.from(answer));

export const CLIENT_CORPUS = [
  Buffer.concat([frame(13, 1n, 2n, 3n, 4n), frame(15, ...blockNote(0), 9n), frame(15, ...blockNote(4), 9), frame(12)]),
  Buffer.concat([frame(11, 20_000, 1), compressed(2, 16, 0, 7n)]),
  Buffer.concat([frame(3, 40, 2, 0n, 65n, 0n, 0n), frame(0x2_0002, 16, 0, 7n)]),
  Buffer.concat([frame(4), frame(8), frame(10, 100n), frame(0x1_0002)]),
  Buffer.concat([frame(5, 34, 3, 0n, 1n, 1, 0, 'f'), frame(7, '/d'), frame(7, '/f', '/g'), frame(0x4_0002, 16, 0, 7n)]),
];
