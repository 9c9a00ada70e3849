// Tests the retry after mksquashfs has written a corrupt image.
import test from 'ava';
import { makeSound } from '#builder/host/sound-squashfs.ts';

/** Fakes an unsquashfs that fails for the first `bad` images, and records the arguments of each mksquashfs call. */
function machine(bad: number) {
  const made: string[] = [];
  let left = bad;
  const run = async () => {
    if (left-- > 0) throw new Error('zstd uncompress failed with error code 20');
    return { stdout: '', stderr: '' };
  };
  const make = async (more: readonly string[]) => void made.push(more.join(' '));
  return { made, pack: () => makeSound({ run }, 'root.squashfs', make) };
}

test('an intact squashfs is created only once', async (t) => {
  const { made, pack } = machine(0);
  await pack();
  t.deepEqual(made, ['-no-duplicates']);
});

test('a corrupt squashfs is created again with one thread', async (t) => {
  const { made, pack } = machine(1);
  await pack();
  t.deepEqual(made, ['-no-duplicates', '-no-duplicates -processors 1']);
});

test('a second corrupt squashfs is an error that includes the cause', async (t) => {
  const { pack } = machine(2);
  await t.throwsAsync(pack, { code: 'PLUMP_TOOL', message: /damaged root\.squashfs twice: .*zstd uncompress failed/ });
});
