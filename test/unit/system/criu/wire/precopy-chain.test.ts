// Plays CRIU's side of a pre-copy, stores the streams as a target does, and reads the result back as a restore does.
import { closeSync, existsSync, openSync, readFileSync, readSync, statSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { seededRandom } from '#runtime/common/base/seeded-random.ts';
import { imageEntries } from '#runtime/system/criu/wire/entries.ts';
import { encodeFiles, type StreamedFile } from '#runtime/system/criu/wire/image-stream.ts';
import { RESET_ENTRY } from '#runtime/system/criu/wire/memory-copy.ts';
import { pageImages, type PageLayout } from '#runtime/system/criu/wire/page-server.ts';
import { fileOf } from '#runtime/system/criu/wire/pagemap.ts';
import { PrecopyChain } from '#runtime/system/criu/wire/precopy-chain.ts';
import { readFields } from '#runtime/system/criu/wire/protobuf.ts';
import { storeImages } from '#runtime/jobs/host/target/image-sink.ts';
import { folderWith } from '../../../../helpers/common/folder-with.ts';
import { inPieces } from '../../../../helpers/common/in-pieces.ts';

const PAGE = 4096;
const PID = 7;
/** A low address, because the test's files are on a disk, which has a smaller maximum file size than a tmpfs. */
const BASE = 0x4000_0000;
const [OPEN, ADD, CLOSE] = [4, 6, 0x1024];
const [IN_PARENT, PRESENT] = [1, 4];

/** A task's pages by their index. Each is filled with one byte value. */
type Memory = Map<number, { value: number; isDirty: boolean }>;

function command(number: number, { flags = 0, page = 0, target = (PID << 8) | 1 } = {}): Buffer {
  const bytes = Buffer.alloc(24);
  bytes.writeUInt32LE((flags << 16) | number, 0);
  bytes.writeUInt32LE(number === ADD ? 1 : 0, 4);
  bytes.writeBigUInt64LE(number === ADD ? BigInt(BASE + page * PAGE) : 0n, 8);
  bytes.writeBigUInt64LE(BigInt(target), 16);
  return bytes;
}

/** What CRIU sends for the task and one page of shared memory. It then resets the dirty bits. */
function dumpOf(memory: Memory): Buffer {
  const pages = [...memory]
    .toSorted(([a], [b]) => a - b)
    .flatMap(([page, { value, isDirty }]) =>
      isDirty
        ? [command(ADD, { flags: PRESENT, page }), Buffer.alloc(PAGE, value)]
        : [command(ADD, { flags: IN_PARENT, page })],
    );
  for (const page of memory.values()) page.isDirty = false;
  const shared = [command(OPEN, { target: (9 << 8) | 2 }), command(ADD, { flags: PRESENT }), Buffer.alloc(PAGE, 1)];
  return Buffer.concat([command(OPEN), ...pages, ...shared, command(CLOSE)]);
}

function targetFor(t: ExecutionContext) {
  const images = folderWith(t, []);
  const store = (files: AsyncIterable<StreamedFile> | StreamedFile[]) =>
    storeImages({ images, init: `${images}/init`, bytes: 2 ** 20 }, encodeFiles(files));
  const dump = (memory: Memory, layout: PageLayout) =>
    store(pageImages(inPieces(dumpOf(memory), 5000), () => {}, layout));
  return { images, store, dump };
}

function runsOf(file: string): { address: number; pages: number; flags: number }[] {
  const [, ...entries] = imageEntries(readFileSync(file)).map((entry) =>
    readFields(entry).map(({ value }) => Number(value)),
  );
  return entries.map(([address = 0, pages = 0, flags = 0]) => ({ address, pages, flags }));
}

/** Returns the index and value of each page that a restore would read. */
function restored(images: string): [number, number][] {
  const [whole] = runsOf(`${images}/parent/pagemap-${PID}.img`);
  if (whole?.address !== 0 || whole.flags !== PRESENT) throw new Error('the offsets of the parent are not addresses');
  const file = openSync(`${images}/parent/pages-${PID}.img`, 'r');
  const bytes = Buffer.alloc(PAGE);
  const pages = runsOf(`${images}/pagemap-${PID}.img`).flatMap(({ address, pages: count, flags }) =>
    Array.from({ length: count }, (_, i): [number, number] => {
      readSync(file, bytes, 0, PAGE, address + i * PAGE);
      const isWhole = flags === IN_PARENT && bytes.equals(Buffer.alloc(PAGE, bytes[0]));
      return [(address - BASE) / PAGE + i, isWhole ? Number(bytes[0]) : -1];
    }),
  );
  closeSync(file);
  return pages;
}

const written = (...pages: number[]): Memory => new Map(pages.map((page) => [page, { value: 1, isDirty: true }]));

test('after any writes, mappings and unmappings between the rounds, the target has the final memory', async (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const random = seededRandom(seed);
    const { images, dump } = targetFor(t);
    const [chain, memory, ever] = [new PrecopyChain(), written(0), new Set([0])];
    for (let round = 0; round <= 4; round++) {
      for (let page = 1; page < 60; page++) {
        const dice = random();
        if (dice < 0.15) memory.delete(page);
        if (dice > 0.6) memory.set(page, { value: 1 + Math.floor(255 * random()), isDirty: true });
        if (dice > 0.6) ever.add(page);
      }
      t.false(existsSync(`${images}/pagemap-shmem-9.img`), 'a round sends no shared memory');
      await dump(memory, round < 4 ? chain.round() : chain.final(() => []));
    }
    const expected = [...memory].map(([page, { value }]) => [page, value] as const).toSorted(([a], [b]) => a - b);
    t.deepEqual(restored(images), expected);
    t.is(chain.storedBytes, ever.size * PAGE, 'a page that is sent again takes no more room');
    t.is(statSync(`${images}/pages-65538.img`).size, PAGE, 'the dump sends the shared memory');
  }
});

test('CRIU may leave out pages only for a task of the previous round', async (t) => {
  const chain = new PrecopyChain();
  const task = { isShared: false, id: BigInt(PID) };
  const first = chain.round();
  t.false(first.hasParent(task));
  await targetFor(t).dump(written(0), first);
  const second = chain.round();
  t.deepEqual([task, { ...task, id: 8n }, { ...task, isShared: true }].map(second.hasParent), [true, false, false]);
  t.false(chain.final(() => []).hasParent(task), 'the second round has skipped the task');
});

test('pages that have become the huge zero page are not restored with their old contents', async (t) => {
  const { images, dump } = targetFor(t);
  const [chain, memory] = [new PrecopyChain(), written(0, 1, 2)];
  await dump(memory, chain.round());
  await dump(
    memory,
    chain.final(() => [[BASE + PAGE, BASE + 2 * PAGE]]),
  );
  t.deepEqual(
    restored(images).map(([page]) => page),
    [0, 2],
  );
});

test('the dump fails if it relies on a page that the last round did not cover', async (t) => {
  const { dump } = targetFor(t);
  const chain = new PrecopyChain();
  await dump(written(0, 1), chain.round());
  await dump(written(0), chain.round());
  const memory = written(0).set(1, { value: 1, isDirty: false });
  await t.throwsAsync(
    dump(
      memory,
      chain.final(() => []),
    ),
    { message: /task 7: the page at 0x40001000 is not marked/ },
  );
});

test('the target drops pre-copied memory on request, and refuses pieces that are not valid pages', async (t) => {
  const { images, store, dump } = targetFor(t);
  await dump(written(0), new PrecopyChain().round());
  await store([fileOf(RESET_ENTRY)]);
  for (const name of ['memory-7-10', 'memory-0-1000', 'memory-7-800000000000', 'memory-../7-1000', 'parent'])
    await t.throwsAsync(store([fileOf(name, Buffer.alloc(PAGE))]), { code: 'PLUMP_PROTOCOL' }, name);
  await t.throwsAsync(store([fileOf('memory-7-1000', Buffer.alloc(5))]), { code: 'PLUMP_PROTOCOL' });
  t.false(existsSync(`${images}/parent`));
});
