// Tests the renaming of deleted open files in CRIU's images.
import test from 'ava';
import { bytesField, imageOf, varintField } from '#runtime/system/criu/wire/encode.ts';
import { ghostNames, withMergedGhosts, withNames } from '#runtime/system/criu/wire/ghost-names.ts';

const remap = (id: bigint, type: bigint, ghost = 9n) =>
  Buffer.concat([varintField(1, id), varintField(2, ghost), varintField(3, type)]);

function filesImage(...names: string[]): Buffer {
  const entries = names.map((name, index) => {
    const id = BigInt(index + 1);
    const file = Buffer.concat([varintField(1, id), bytesField(6, Buffer.from(name, 'latin1')), varintField(7, 300n)]);
    return Buffer.concat([varintField(1, 1n), varintField(2, id), bytesField(3, file)]);
  });
  return imageOf(1, entries);
}

test('only ghost files are listed, and renaming one changes nothing else', (t) => {
  const files = filesImage('/linked', '/tmp/gone/l\xf6g', '/plain');
  t.deepEqual([...ghostNames(imageOf(1, [remap(1n, 0n), remap(2n, 1n)]), files)], [[2n, '/tmp/gone/l\xf6g']]);
  const long = `/tmp/${'x'.repeat(200)}`;
  t.deepEqual(withNames(files, new Map([[2n, long]])), filesImage('/linked', long, '/plain'));
});

test('the ghosts of one inode become one, also if its number has 64 bits', (t) => {
  const inodes = [2n ** 62n + 5n, 5n, 2n ** 62n + 5n];
  const startOf = (id: bigint) =>
    imageOf(1, [Buffer.concat([varintField(4, 7n), varintField(5, inodes[Number(id) - 1] ?? 0n)])]);
  const remaps = (...ghosts: bigint[]) =>
    imageOf(
      1,
      ghosts.map((ghost, index) => remap(BigInt(index), 1n, ghost)),
    );
  t.deepEqual(withMergedGhosts(remaps(1n, 2n, 3n), startOf), { image: remaps(1n, 2n, 1n), unused: [3n] });
});
