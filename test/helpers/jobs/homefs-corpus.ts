// Valid frames for the fuzz targets of homefs.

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
  const payload = bytesOf(fields);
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

export const CLIENT_CORPUS = [
  Buffer.concat([frame(3, 40, 2, 0n, 65n, 0n, 0n), frame(0x2_0002, 16, 0, 7n)]),
  Buffer.concat([frame(4), frame(8), frame(10, 100n), frame(0x1_0002)]),
  Buffer.concat([frame(5, 34, 3, 0n, 1n, 1, 0, 'f'), frame(7, '/d'), frame(7, '/f', '/g'), frame(0x4_0002, 16, 0, 7n)]),
];
