// Tests the host names of `join --peer`.
import test from 'ava';
import { resolvePeers } from '#runtime/tools/commands/cluster/resolve-peers.ts';

const ADDRESSES = { 'lab-pc.example': ['127.0.1.1', '10.1.2.3'], localhost: ['127.0.0.1'] };
const resolve = (...words) =>
  resolvePeers(
    words,
    () => {},
    async (name) => ADDRESSES[name] ?? [],
  );

test('a name becomes the address of that PC, and other words stay as they are', async (t) => {
  t.deepEqual(await resolve('10.0.0.1, lab-pc.example', '10.1'), ['10.0.0.1', '10.1.2.3', '10.1']);
});

test('a name that is unknown, or is that of this PC, is refused', async (t) => {
  for (const name of ['nowhere', 'localhost'])
    await t.throwsAsync(resolve(name), { code: 'PLUMP_USAGE', message: new RegExp(`'${name}' is not the name`) });
});
