// The masks of a job that moves between kernels with different files in /proc.
import test from 'ava';
import { mountsIn } from '#runtime/system/criu/wire/decoded.ts';
import { bytesField, imageOf, varintField } from '#runtime/system/criu/wire/encode.ts';
import { withMasks } from '#runtime/system/criu/wire/masks.ts';

const MASKS = ['/proc/cmdline', '/proc/kcore', '/proc/sysrq-trigger'];
const mount = (path, id) => Buffer.concat([varintField(2, BigInt(id)), bytesField(7, Buffer.from(path))]);

test('the target masks the files that its own kernel has, and no others', (t) => {
  const image = imageOf(1, ['/', '/proc', '/proc/cmdline', '/proc/kcore'].map(mount));
  const mounts = mountsIn(withMasks(image, MASKS, (path) => path !== '/proc/kcore'));
  t.deepEqual(
    mounts.map(({ path }) => path),
    ['/', '/proc', '/proc/cmdline', '/proc/sysrq-trigger'],
  );
});
