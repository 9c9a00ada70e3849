import test from 'ava';
import { imageEntries } from '#runtime/system/criu/wire/entries.ts';
import { pageImages } from '#runtime/system/criu/wire/page-server.ts';
import { readFields } from '#runtime/system/criu/wire/protobuf.ts';
import { inPieces } from '../../../../helpers/common/in-pieces.ts';

const [OPEN, PARENT, ADD, FORCE_CLOSE] = [4, 5, 6, 0x1024];
const [PRESENT, LAZY] = [4, 2];

/** Encodes a command as CRIU does up to 4.1. */
function narrowCommand(number: number, { flags = 0, pages = 0, address = 0n, target = 0n } = {}): Buffer {
  const bytes = Buffer.alloc(24);
  bytes.writeUInt32LE(((flags << 16) | number) >>> 0, 0);
  bytes.writeUInt32LE(pages, 4);
  bytes.writeBigUInt64LE(address, 8);
  bytes.writeBigUInt64LE(target, 16);
  return bytes;
}

/** Encodes a command as CRIU does from 4.2 on. The padding may hold any bytes. */
const wideCommand: typeof narrowCommand = (number, fields) => {
  const narrow = narrowCommand(number, fields);
  const [padding, highHalf] = [Buffer.alloc(4, 0xaa), Buffer.alloc(4)];
  return Buffer.concat([narrow.subarray(0, 4), padding, narrow.subarray(4, 8), highHalf, narrow.subarray(8)]);
};

const page = (letter: string, count = 1) => Buffer.alloc(4096 * count, letter);
const task = (pid: number) => (BigInt(pid) << 8n) | 1n;
const shared = (id: number) => (BigInt(id) << 8n) | 2n;

/** Runs the page server on a stream. Returns the complete files and the length of each reply. */
async function receive(stream: readonly Buffer[], pieces = 1000) {
  const files = new Map<string, Buffer>();
  const answers: number[] = [];
  const images = pageImages(inPieces(Buffer.concat(stream), pieces), (bytes) => void answers.push(bytes.length));
  for await (const { name, size, content } of images) {
    const parts = [files.get(name) ?? Buffer.alloc(0)];
    for await (const part of content()) parts.push(Buffer.from(part));
    files.set(name, Buffer.concat(parts));
    if (parts.slice(1).reduce((sum, { length }) => sum + length, 0) !== size) throw new Error(`${name} is not ${size}`);
  }
  return { files, answers };
}

/** Returns the ID of the pages file and [address, pages, flags] of each entry. */
function pagemap(image: Buffer | undefined) {
  const [head, ...entries] = imageEntries(image ?? Buffer.alloc(8)).map(readFields);
  return { id: head?.[0]?.value, entries: entries.map((fields) => fields.map(({ value }) => value)) };
}

const receivesMemory = test.macro(async (t, command: typeof narrowCommand) => {
  const stream = [
    command(PARENT, { target: task(7) }),
    command(OPEN, { target: task(7) }),
    command(ADD, { flags: PRESENT, pages: 1, address: 0x40_1000n, target: task(7) }),
    page('a'),
    command(ADD, { flags: PRESENT | LAZY, pages: 300, address: 0x7f12_3456_7000n, target: task(7) }),
    page('b', 300),
    command(OPEN, { target: shared(70_000) }),
    command(ADD, { flags: PRESENT, pages: 2, address: 0n, target: shared(70_000) }),
    page('c', 2),
    command(OPEN, { target: task(8) }),
    command(FORCE_CLOSE),
  ];
  for (const pieces of [37, 1000, 65_536]) {
    const { files, answers } = await receive(stream, pieces);
    t.deepEqual(
      [...files.keys()],
      ['pages-65537.img', 'pagemap-7.img', 'pages-65538.img', 'pagemap-shmem-70000.img', 'pagemap-8.img'],
    );
    t.deepEqual(files.get('pages-65537.img'), Buffer.concat([page('a'), page('b', 300)]));
    t.deepEqual(files.get('pages-65538.img'), page('c', 2));
    t.deepEqual(pagemap(files.get('pagemap-7.img')), {
      id: 65_537n,
      entries: [
        [0x40_1000n, 1n, 4n],
        [0x7f12_3456_7000n, 300n, 6n],
      ],
    });
    t.deepEqual(pagemap(files.get('pagemap-8.img')), { id: 65_539n, entries: [] });
    t.is(files.get('pagemap-7.img')?.toString('hex', 0, 8), '1943565425400856', "CRIU's two magic numbers");
    // PARENT and FORCE_CLOSE get an int, and each OPEN gets a byte.
    t.deepEqual(answers, [4, 1, 1, 1, 4]);
  }
});

test('private and shared memory from CRIU up to 4.1 becomes page images', receivesMemory, narrowCommand);
test('private and shared memory from CRIU 4.2 becomes the same page images', receivesMemory, wideCommand);

test('a dump that closes before its first page gets a reply in either layout', async (t) => {
  for (const command of [narrowCommand, wideCommand]) t.deepEqual((await receive([command(FORCE_CLOSE)])).answers, [4]);
});

test('a truncated stream and an unknown protocol are reported', async (t) => {
  const command = narrowCommand;
  const begun = [command(OPEN, { target: task(7) }), command(ADD, { flags: PRESENT, pages: 2, target: task(7) })];
  const early = { code: 'PLUMP_PROTOCOL', message: /is truncated/ };
  await t.throwsAsync(receive([]), early);
  await t.throwsAsync(receive(begun), early);
  await t.throwsAsync(receive([...begun, page('a')]), early);
  await t.throwsAsync(receive([command(99)]), { code: 'PLUMP_PROTOCOL', message: /command 99/ });
  await t.throwsAsync(receive([command(ADD, { flags: PRESENT, pages: 1 }), page('a')]), {
    message: /before a pagemap/,
  });
  await t.throwsAsync(receive([command(OPEN, { target: 9n })]), { message: /kind of memory 9/ });
});
