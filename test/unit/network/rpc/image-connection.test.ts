// Tests the image connection between a source and a target over the loopback interface.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import type { ImageReceiver } from '#runtime/common/model/job/guest-ops.ts';
import { connectDirect, listenDirect } from '#runtime/network/rpc/direct-tls.ts';
import { ImageClient } from '#runtime/network/rpc/image-client.ts';
import { createImageServer } from '#runtime/network/rpc/image-server.ts';
import { inPieces } from '../../../helpers/common/in-pieces.ts';

const log = makeLog({ write: () => {}, wall: () => 0, level: 'error', readable: false });
const ref = { home: '::1', id: '0badcafe', generation: 2 };
const to = { overlay: '::1', generation: 3, token: 'a'.repeat(32) };
const LOCAL = '127.0.0.1';
/** Connections to this address come from 127.0.0.1, so a listener that expects it admits nobody. */
const OTHER = '127.0.0.2';
const MEMORY = Buffer.concat([randomBytes(3_000_001), Buffer.alloc(1_000_000)]);

interface Setup {
  /** The addresses that each end knows of the other. */
  readonly ofTarget?: readonly string[];
  readonly ofSource?: readonly string[];
  readonly receive?: (images: AsyncIterable<Uint8Array>) => Promise<void>;
  readonly timeoutMs?: number;
  readonly expectedBytes?: number;
}

async function connected(t: ExecutionContext, { ofTarget = [LOCAL], ofSource = [LOCAL], ...setup }: Setup = {}) {
  const received: Buffer[] = [];
  const discard = new AbortController();
  const store: ImageReceiver['receive'] = async (_ref, _sender, _token, images) => {
    if (setup.receive) return await setup.receive(images);
    received.push(Buffer.concat(await Array.fromAsync(images, (chunk) => Buffer.from(chunk))));
  };
  const admit: ImageReceiver['admit'] = async ({ generation }, sender, token) => {
    if (generation === to.generation && sender === '::1' && token === to.token) return discard.signal;
    throw new PlumpError('PLUMP_REFUSED', 'nobody announced these images');
  };
  const images = { admit, receiveShim: store, receiveRound: store, receiveMemory: store, receive: store };
  const server = createImageServer({ images, lanPathTo: () => ({ addresses: ofSource, port: 0 }), log });
  await once(server.listen(0, '::1'), 'listening');
  const overlay: Socket[] = [];
  const client = new ImageClient({
    connectTcp: () => overlay[overlay.push(connect((server.address() as AddressInfo).port, '::1')) - 1] as Socket,
    lanPathTo: () => ({ addresses: ofTarget, port: 0 }),
    nameOf: () => 'n1',
    log,
    ...(setup.timeoutMs && { timeoutMs: setup.timeoutMs }),
  });
  t.teardown(() => void (client[Symbol.dispose](), server.close()));
  return { client, received, overlay, discard, port: (server.address() as AddressInfo).port };
}

const carries = test.macro(async (t, setup: Setup, isDirect: boolean) => {
  const { client, received, overlay } = await connected(t, setup);
  for (const part of ['shim', 'round', 'memory', 'rest'] as const)
    await client.send(ref, { ...to, expectedBytes: setup.expectedBytes }, part, inPieces(MEMORY, 65_536));
  t.is(received.filter((bytes) => bytes.equals(MEMORY)).length, 4);
  t.is(overlay.length, 1, 'one connection serves the whole migration');
  t.is((overlay[0]?.bytesWritten ?? 0) < 1000, isDirect);
});

test('images take a direct connection, not the overlay', carries, {}, true);
test('images of 1 MB take a direct connection', carries, { expectedBytes: 2 ** 20 }, true);
test('a small job stays on the overlay, even if it then grows', carries, { expectedBytes: 500_000 }, false);
test('the target listens if it cannot connect to the source', carries, { ofTarget: [OTHER] }, true);
test('images take the overlay if neither end can connect', carries, { ofSource: [OTHER], ofTarget: [OTHER] }, false);
test('images take the overlay if no LAN address is known', carries, { ofTarget: [] }, false);

test('a source with a wrong token is refused', async (t) => {
  const { client, received } = await connected(t);
  const sending = client.send(ref, { ...to, token: 'b'.repeat(32) }, 'rest', inPieces(MEMORY, 65_536));
  await t.throwsAsync(sending, { code: 'PLUMP_REFUSED', message: 'nobody announced these images' });
  t.deepEqual(received, []);
});

async function* endless() {
  for (;;) yield MEMORY;
}

test("the source receives the target's refusal during the upload", async (t) => {
  const { client } = await connected(t, {
    async receive(images) {
      for await (const _ of images) throw new PlumpError('PLUMP_REFUSED', 'the images exceed the reservation');
    },
  });
  const refused = { code: 'PLUMP_REFUSED', message: 'the images exceed the reservation' };
  await t.throwsAsync(client.send(ref, to, 'memory', endless()), refused);
});

test('a stream that the source cannot finish is an error on both ends', async (t) => {
  const outcome = Promise.withResolvers<unknown>();
  const { client } = await connected(t, {
    receive: (images) => Array.fromAsync(images).then(outcome.resolve, outcome.resolve),
  });
  async function* broken() {
    yield MEMORY;
    throw new PlumpError('PLUMP_PROTOCOL', 'CRIU has failed');
  }
  await t.throwsAsync(client.send(ref, to, 'round', broken()), { message: 'CRIU has failed' });
  t.true((await outcome.promise) instanceof Error);
});

test('a discarded copy takes no further stream', async (t) => {
  const { client, discard, received } = await connected(t);
  await client.send(ref, to, 'shim', inPieces(MEMORY, 65_536));
  discard.abort(new PlumpError('PLUMP_REFUSED', 'the job was discarded'));
  await t.throwsAsync(client.send(ref, to, 'memory', endless()), { message: 'the job was discarded' });
  t.is(received.length, 1);
});

test.serial('a target that falls silent is reported, and the next attempt avoids the direct connection', async (t) => {
  let streams = 0;
  const receive = async (images: AsyncIterable<Uint8Array>) => {
    await Array.fromAsync(images, ({ length }) => length);
    if (++streams === 1) await new Promise(() => {});
  };
  const { client, overlay } = await connected(t, { receive, timeoutMs: 2000 });
  const silent = { code: 'PLUMP_UNREACHABLE', message: 'n1 does not answer (no heartbeat for 2 s)' };
  await t.throwsAsync(client.send(ref, to, 'memory', inPieces(MEMORY, 65_536)), silent);
  await client.send(ref, to, 'memory', inPieces(MEMORY, 65_536));
  t.true((overlay[1]?.bytesWritten ?? 0) > 3_000_000);
});

test('the target answers a malformed hello with an error', async (t) => {
  const { port } = await connected(t);
  for (const hello of ['\xff\xff\xff\xff', '\x02\0\0\0{{', '\x02\0\0\0{}']) {
    const socket = connect(port, '::1');
    socket.write(hello, 'latin1');
    t.regex(String((await once(socket, 'data'))[0]), /PLUMP_PROTOCOL/);
    socket.destroy();
  }
});

test('a direct connection needs the fresh key and the expected address, and its port closes afterwards', async (t) => {
  using other = await listenDirect([OTHER], 0);
  await t.throwsAsync(connectDirect(LOCAL, other.offer));
  const listener = await listenDirect([LOCAL], other.offer.port);
  t.not(listener.offer.port, other.offer.port, 'a port that is taken is replaced');
  await t.throwsAsync(connectDirect(LOCAL, { ...listener.offer, key: other.offer.key }));
  using client = await connectDirect(LOCAL, listener.offer);
  using server = await listener.take();
  listener[Symbol.dispose]();
  await t.throwsAsync(connectDirect(LOCAL, listener.offer), { code: 'ECONNREFUSED' });
  await client.write(Buffer.from('still open'));
  t.is(String(await server.read(10)), 'still open');
});

test('two ends connect directly whichever of them has AES-NI', async (t) => {
  for (const [listens, connects] of [
    [true, true],
    [true, false],
    [false, true],
  ]) {
    using listener = await listenDirect([LOCAL], 0, listens);
    using client = await connectDirect(LOCAL, listener.offer, connects);
    using server = await listener.take();
    await server.write(Buffer.from('pages'));
    t.is(String(await client.read(5)), 'pages');
  }
});

test('a direct connection shows nothing of its contents on the wire', async (t) => {
  using listener = await listenDirect([LOCAL], 0);
  const seen: Buffer[] = [];
  await using tap = createServer((near) => {
    near.on('data', (chunk: Buffer) => seen.push(chunk));
    const far = connect(listener.offer.port, LOCAL).on('error', () => {});
    near
      .on('error', () => {})
      .pipe(far)
      .pipe(near);
  }).listen(0, LOCAL);
  await once(tap, 'listening');
  using client = await connectDirect(LOCAL, { ...listener.offer, port: (tap.address() as AddressInfo).port });
  using server = await listener.take();
  await client.write(Buffer.from('a secret of the job'));
  t.is(String(await server.read(19)), 'a secret of the job');
  t.false(Buffer.concat(seen).includes('secret'));
});
