import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { withIdleTimeout } from '#runtime/common/base/idle-timeout.ts';
import { growOnDemand } from '#runtime/jobs/host/core/growing-reservation.ts';
import { storeImages } from '#runtime/jobs/host/target/image-sink.ts';

/** Encodes one stream entry. The declared size can differ from the content, as it could from a hostile member. */
function entry(name: string, content = '', size = content.length): Buffer {
  const head = Buffer.alloc(10);
  head.writeUInt16LE(Buffer.byteLength(name), 0);
  head.writeBigUInt64LE(BigInt(size), 2);
  return Buffer.concat([head, Buffer.from(name), Buffer.from(content)]);
}
const END = Buffer.alloc(10);

class ImageDirectory implements Disposable {
  readonly root = mkdtempSync(path.join(tmpdir(), 'plumpos-images-'));
  readonly images = path.join(this.root, 'img');
  readonly init = path.join(this.root, 'init');
  constructor() {
    mkdirSync(this.images);
    writeFileSync(path.join(this.root, 'record.json'), 'as it was');
  }
  async receive(stream: Iterable<Buffer>, bytes = 1000, freeBytes = bytes): Promise<void> {
    const chunks = async function* () {
      yield* stream;
    };
    let reserved = bytes;
    const grow = growOnDemand({
      bytes: () => reserved,
      usedBytes: () => readdirSync(this.images).reduce((sum, name) => sum + statSync(`${this.images}/${name}`).size, 0),
      widen: (wanted) => wanted <= freeBytes && (reserved = wanted) > 0,
    });
    await storeImages({ images: this.images, init: this.init, bytes, grow }, chunks());
  }
  /** Lists all files recursively. */
  files(): string[] {
    return readdirSync(this.root, { recursive: true, encoding: 'utf8' }).toSorted();
  }
  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true });
  }
}

test('images are stored unchanged in the image directory', async (t) => {
  using target = new ImageDirectory();
  await target.receive([entry('init', 'program'), entry('core-1.img', 'core'), entry('tmpfs-dev-9.tar.gz.img'), END]);
  t.deepEqual(target.files(), ['img', 'img/core-1.img', 'img/tmpfs-dev-9.tar.gz.img', 'init', 'record.json']);
  t.is(readFileSync(target.init, 'utf8'), 'program');
});

test('a repeated name continues the current file and counts against the reservation', async (t) => {
  using target = new ImageDirectory();
  await target.receive([entry('pages-1.img', 'one'), entry('pages-1.img', 'two'), entry('pagemap-1.img', 'map'), END]);
  t.is(readFileSync(path.join(target.images, 'pages-1.img'), 'utf8'), 'onetwo');
  const pieces = Array.from({ length: 3 }, () => entry('pages-2.img', 'x'.repeat(400)));
  await t.throwsAsync(target.receive([...pieces, END]), { code: 'PLUMP_REFUSED' });
});

test('path traversal and other invalid names are refused, and nothing is written', async (t) => {
  for (const name of [
    '../record.json',
    '/etc/cron.d/x.img',
    'a/../../x.img',
    '..',
    '.',
    './core-1.img',
    'x/core-1.img',
    'core-1.img\0',
    'core-1.img\n',
    'CORE-1.img',
    'restore.log',
    'pid',
    '-D.img',
    'core-1.img/../../../init',
  ]) {
    using target = new ImageDirectory();
    await t.throwsAsync(target.receive([entry(name, 'evil'), END]), { code: 'PLUMP_PROTOCOL' }, JSON.stringify(name));
    t.deepEqual(target.files(), ['img', 'record.json'], JSON.stringify(name));
    t.is(readFileSync(path.join(target.root, 'record.json'), 'utf8'), 'as it was');
  }
});

test('a received image is never replaced, and symlinks are not followed', async (t) => {
  using target = new ImageDirectory();
  symlinkSync(path.join(target.root, 'record.json'), path.join(target.images, 'files.img'));
  for (const again of [
    [entry('core-1.img', 'honest'), entry('core-2.img', 'more'), entry('core-1.img', 'forged'), END],
    [entry('files.img', 'forged'), END],
  ])
    await t.throwsAsync(target.receive(again), { code: 'PLUMP_PROTOCOL', message: /was already received/ });
  t.is(readFileSync(path.join(target.images, 'core-1.img'), 'utf8'), 'honest');
  t.is(readFileSync(path.join(target.root, 'record.json'), 'utf8'), 'as it was');
});

test('too many bytes, oversized declared lengths and endless empty files are refused', async (t) => {
  using target = new ImageDirectory();
  const refused = { code: 'PLUMP_REFUSED', message: /the images exceed the reservation of \d+ bytes/ };
  await t.throwsAsync(
    target.receive([entry('core-1.img', 'x'.repeat(600)), entry('core-2.img', 'x'.repeat(600)), END]),
    refused,
  );
  await t.throwsAsync(target.receive([entry('pages-1.img', 'x', 2 ** 50)]), refused);
  await t.throwsAsync(target.receive([entry('pages-2.img', 'x', 2 ** 63), END]), { code: 'PLUMP_PROTOCOL' });
  const endless = function* () {
    for (let i = 0; ; i++) yield entry(`fdinfo-${i}.img`);
  };
  await t.throwsAsync(target.receive(endless()), refused);
  t.true(target.files().length < 1100);
});

test('the images of a job that has grown since the reservation are stored as long as memory is free', async (t) => {
  const pages = (count: number) => [...Array.from({ length: count }, () => entry('pages-1.img', 'x'.repeat(600))), END];
  using roomy = new ImageDirectory();
  await roomy.receive(pages(10), 1000, 8000);
  t.is(statSync(path.join(roomy.images, 'pages-1.img')).size, 6000);
  using full = new ImageDirectory();
  await t.throwsAsync(full.receive(pages(20), 1000, 8000), { message: /the images exceed the reservation of 7\d{3} / });
});

test('a stalled stream ends with a timeout, or at once when it is aborted', async (t) => {
  using target = new ImageDirectory();
  const silent = async function* () {
    yield entry('core-1.img', 'x', 10);
    await new Promise<void>(() => {});
  };
  const capacity = { images: target.images, init: target.init, bytes: 1000 };
  await t.throwsAsync(storeImages(capacity, withIdleTimeout(silent(), { idleMs: 20 })), { code: 'PLUMP_TIMEOUT' });
  rmSync(path.join(target.images, 'core-1.img'));
  const stop = new AbortController();
  const taken = storeImages(capacity, withIdleTimeout(silent(), { idleMs: 60_000, signal: stop.signal }));
  stop.abort(new PlumpError('PLUMP_REFUSED', 'the job was discarded'));
  await t.throwsAsync(taken, { code: 'PLUMP_REFUSED' });
});
