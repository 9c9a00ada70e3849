// Tests the stored format of checkpoints: increments, a power cut after each write, damage, and the limits.
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import test from 'ava';
import { CheckpointFiles } from '#runtime/policy/checkpoint/checkpoint-files.ts';
import { type Disk, realDisk } from '#runtime/policy/checkpoint/disk.ts';
import { decodeFiles, encodeFiles } from '#runtime/system/criu/wire/image-stream.ts';
import { pieceName, RESET_ENTRY } from '#runtime/system/criu/wire/memory-copy.ts';
import { fileOf } from '#runtime/system/criu/wire/pagemap.ts';
import type { Checkpoint } from '#runtime/jobs/home/core/checkpoints/checkpoint-store.ts';
import type { ImagePart } from '#runtime/common/model/job/guest-ops.ts';
import { jobSpec } from '../../../helpers/jobs/job-spec.ts';
import { MemoryDisk } from '../../../helpers/system/memory-disk.ts';

const ID = '0123abcd';
const REF = { home: 'fd00::1', id: ID, generation: 2 };
const HOST = 'fd00::2';

type Entry = ReturnType<typeof fileOf>;
const page = (number: number, letter: string) => fileOf(pieceName(7, number * 4096), Buffer.alloc(4096, letter));
const keyOf = (letter: string) => ({ id: ID, token: letter.repeat(32) });
const image = (name: string, text: string) => fileOf(name, Buffer.from(text));

/** A store, with the operations of a host and of a target. */
function storeOn(disk: Disk, quotaBytes = 2 ** 30, flushFiles = async () => {}) {
  const received = new Map<string, string>();
  const files = new CheckpointFiles({
    disk,
    quotaBytes: () => quotaBytes,
    flushFiles,
    send: (_ref, _to, _part, stream) => {
      let name = '';
      return decodeFiles(stream, {
        begin: async (next) => void (name = next),
        write: async (bytes) => void received.set(name, bytes.toString('latin1', 0, 1)),
      });
    },
  });
  const open = (letter: string, isIncremental = false) => {
    const token = letter.repeat(32);
    const intake = files.open({ id: ID, uid: 1000, ref: REF, sender: HOST, token, isIncremental });
    const checkpoint = { id: ID, token, spec: jobSpec(), takenAt: 0 } as Checkpoint;
    const send = async (part: ImagePart, ...entries: Entry[]) =>
      files.incomingFor(REF, HOST, token)?.receive(part, encodeFiles(entries));
    return { send, commit: () => intake.commit(checkpoint), [Symbol.asyncDispose]: intake[Symbol.asyncDispose] };
  };
  const save = async (letter: string, memory: readonly Entry[], isIncremental = false) => {
    await using intake = open(letter, isIncremental);
    await intake.send('shim', image('init', letter));
    await intake.send('memory', ...memory, image('pagemap-7.img', letter));
    await intake.send('rest', image('core-7.img', letter));
    await intake.commit();
  };
  /** Returns the first byte of each page, then a space and those of the images. */
  const restore = async (checkpoint = files.get(ID)?.checkpoint) => {
    if (checkpoint === undefined) return 'none';
    received.clear();
    await files.send(checkpoint, REF, { overlay: HOST, generation: 3, token: '' });
    const letters = (isPage: boolean) => [...received].filter(([name]) => name.startsWith('memory') === isPage);
    return [true, false]
      .map((isPage) =>
        letters(isPage)
          .map(([, letter]) => letter)
          .join(''),
      )
      .join(' ');
  };
  const restorePrevious = async () => {
    const previous = files.get(ID)?.previous;
    return previous === undefined ? 'none' : await restore(previous.checkpoint);
  };
  return { files, open, save, restore, restorePrevious };
}

test('a power cut after any write leaves the old or the new pair of checkpoints whole, and nothing else', async (t) => {
  const disk = new MemoryDisk();
  const store = storeOn(disk);
  const changes: readonly (readonly [string, () => Promise<void>])[] = [
    ['aa aaa, none', () => store.save('a', [page(0, 'a'), page(1, 'a')])],
    ['abb bbb, aa aaa', () => store.save('b', [page(1, 'b'), page(2, 'b')], true)],
    ['abb bbb, aa aaa', () => store.files.amend(keyOf('b'), { delivered: [1, 2, 3] })],
    ['abd ddd, abb bbb', () => store.save('d', [page(2, 'd')], true)],
    ['abb bbb, none', () => store.files.drop(keyOf('d'))],
    ['ebb eee, abb bbb', () => store.save('e', [page(0, 'e')], true)],
    ['ebb eee, none', () => store.files.drop(keyOf('b'))],
    ['c ccc, ebb eee', () => store.save('c', [fileOf(RESET_ENTRY), page(0, 'c')], true)],
    ['none, none', () => store.files.remove(ID)],
    ['f fff, none', () => store.save('f', [page(0, 'f')])],
    ['none, none', () => store.files.drop(keyOf('f'))],
  ];
  const cuts = () =>
    [true, false].flatMap((names) => [true, false].map((contents) => disk.afterPowerCut({ names, contents })));
  let before = 'none, none';
  for (const [after, change] of changes) {
    const during: MemoryDisk[] = [];
    disk.onChange = () => void during.push(...cuts());
    await change();
    for (const [found, allowed] of [
      ...during.map((each) => [each, [before, after]] as const),
      ...cuts().map((each) => [each, [after]] as const),
    ]) {
      const next = storeOn(found);
      const pair = `${await next.restore()}, ${await next.restorePrevious()}`;
      t.true((allowed as readonly string[]).includes(pair), `between '${before}' and '${after}'`);
      await next.files.settled(ID);
      const manifest = found.files.get(`${ID}-1000.json`)?.bytes.toString() ?? '';
      t.deepEqual(
        [...found.files.keys()].filter((name) => name !== `${ID}-1000.json` && !manifest.includes(name)),
        [],
      );
    }
    before = after;
  }
});

test('a checkpoint whose images are incomplete or broken is never committed', async (t) => {
  const disk = new MemoryDisk();
  const store = storeOn(disk);
  await store.save('a', [page(0, 'a')]);
  const names = [...disk.files.keys()];
  const broken = { ...page(0, 'b'), size: 8192 };
  const cases: readonly (readonly (readonly [ImagePart, Entry])[])[] = [
    [['memory', page(0, 'b')]],
    [
      ['round', broken],
      ['rest', image('core-7.img', 'b')],
    ],
    [
      ['memory', image('core-7.img', 'b')],
      ['rest', image('core-7.img', 'b')],
    ],
    [['rest', image('../core-7.img', 'b')]],
    [['rest', image('iptables-1.img', 'b')]],
  ];
  for (const streams of cases) {
    await using intake = store.open('b', true);
    await intake.send('shim', image('init', 'b'));
    for (const [part, entry] of streams) await intake.send(part, entry).catch(() => {});
    await t.throwsAsync(intake.commit(), { message: /incomplete/ });
  }
  t.deepEqual([await store.restore(), [...disk.files.keys()]], ['a aaa', names]);
});

test("a checkpoint is not committed if home cannot write the job's files, and the old one stays", async (t) => {
  const disk = new MemoryDisk();
  await storeOn(disk).save('a', [page(0, 'a')]);
  const names = [...disk.files.keys()];
  const store = storeOn(disk, undefined, () => Promise.reject(new Error('I/O error')));
  await t.throwsAsync(store.save('b', [page(0, 'b')]), { message: 'I/O error' });
  t.is(await storeOn(disk).restore(), 'a aaa');
  t.deepEqual([...disk.files.keys()], names);
});

test('a full dump repairs a checkpoint whose round has broken off', async (t) => {
  const store = storeOn(new MemoryDisk());
  await using intake = store.open('a');
  await intake.send('shim', image('init', 'a'));
  await t.throwsAsync(intake.send('round', { ...page(5, 'x'), size: 8192 }));
  await intake.send('memory', fileOf(RESET_ENTRY), page(0, 'a'));
  await intake.send('rest', image('core-7.img', 'a'));
  await intake.commit();
  t.is(await store.restore(), 'a aa');
});

test('only the announced host can send images, with the token of that checkpoint', async (t) => {
  const { files, open } = storeOn(new MemoryDisk());
  await using _intake = open('a');
  t.is(files.incomingFor(REF, 'fd00::3', 'a'.repeat(32)), undefined);
  t.is(files.incomingFor(REF, HOST, 'b'.repeat(32)), undefined);
});

test('a changed byte in any file is noticed, and the files stay until the checkpoint is removed', async (t) => {
  const disk = new MemoryDisk();
  await storeOn(disk).save('a', [page(0, 'a')]);
  for (const [name, { bytes }] of disk.files) {
    const copy = disk.afterPowerCut({ names: true, contents: true });
    const changed = Buffer.from(bytes);
    changed[name.endsWith('.json') ? bytes.indexOf('aaaa') : bytes.length - 1] = 0x62;
    copy.files.set(name, { bytes: changed, synced: changed });
    const store = storeOn(copy);
    const problem = store.files.get(ID)?.problem ?? (await store.restore().catch((error: Error) => error.message));
    t.regex(problem, /damaged/, name);
    t.is(copy.files.size, disk.files.size);
    await store.files.remove(ID);
    t.is(copy.files.size, 0);
  }
});

test('a checkpoint of a later format is listed with that reason', async (t) => {
  const disk = new MemoryDisk();
  await disk.append(`${ID}-1000.json`, Buffer.from('{"version":2}'));
  t.like(storeOn(disk).files.get(ID), {
    uid: 1000,
    problem: 'it has the format 2, and this PlumpOS reads the format 1',
  });
});

test('a checkpoint that exceeds the quota or would fill the disk is refused, and the old one stays', async (t) => {
  const disk = new MemoryDisk();
  const store = storeOn(disk, 10_000);
  await store.save('a', [page(0, 'a')]);
  await t.throwsAsync(store.save('b', [page(0, 'b'), page(1, 'b')]), { code: 'PLUMP_DISK', message: /quota/ });
  disk.freeBytes = 2 ** 30;
  await t.throwsAsync(store.save('c', []), { code: 'PLUMP_DISK', message: /not enough space/ });
  t.is(await store.restore(), 'a aaa');
});

test('the previous checkpoint gives way to a new one, unless the newest has failed its trial', async (t) => {
  const store = storeOn(new MemoryDisk(), 10_000);
  for (const letter of 'abc') await store.save(letter, [page(0, letter)]);
  t.deepEqual([await store.restore(), await store.restorePrevious()], ['c ccc', 'b bbb']);
  await store.files.amend(keyOf('c'), { trialFailure: 'CRIU fails' });
  await t.throwsAsync(store.save('d', [page(0, 'd')]), { message: /quota/ });
  t.is(await store.restorePrevious(), 'b bbb');
});

test('the previous checkpoint is still there when a file of the newest is lost', async (t) => {
  const disk = new MemoryDisk();
  for (const letter of 'ab') await storeOn(disk).save(letter, [page(0, letter)]);
  await disk.remove([...disk.files.keys()].find((name) => /bbbb.*pages/.test(name)) as string);
  const store = storeOn(disk);
  await t.throwsAsync(store.restore(), { code: 'PLUMP_INPUT', message: /damaged/ });
  t.is(await store.restorePrevious(), 'a aaa');
});

test('on a real disk only the owner of the directory can reach the files, and the next agent reads them', async (t) => {
  const parent = mkdtempSync(`${tmpdir()}/plumpos-checkpoints-`);
  t.teardown(() => rmSync(parent, { recursive: true }));
  const directory = `${parent}/checkpoints`;
  await storeOn(realDisk(directory)).save('a', [page(0, 'a')]);
  t.is(statSync(directory).mode & 0o777, 0o700);
  t.is(await storeOn(realDisk(directory)).restore(), 'a aaa');
});

test('the record of the previous checkpoint can be amended, and the next agent reads that', async (t) => {
  const disk = new MemoryDisk();
  const store = storeOn(disk);
  for (const letter of ['a', 'b']) await store.save(letter, [page(0, letter)]);
  const copies = { '/f.part': ['7:1'] };
  await store.files.amend(keyOf('a'), { copies });
  t.like(storeOn(disk).files.get(ID), { checkpoint: { copies: undefined }, previous: { checkpoint: { copies } } });
});
