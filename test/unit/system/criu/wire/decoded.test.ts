import test from 'ava';
import { checkImages } from '#runtime/jobs/host/core/image-check.ts';
import { mountsIn, namespacesIn, rightsIn, rootNamespacesIn } from '#runtime/system/criu/wire/decoded.ts';
import { withoutDeletedSources, withoutMounts } from '#runtime/system/criu/wire/without-mounts.ts';
import { CRIU_HEAD } from '../../../../helpers/system/criu-head.ts';

function varint(value: number): Buffer {
  const bytes: number[] = [];
  for (; value >= 128; value = Math.floor(value / 128)) bytes.push((value % 128) | 128);
  return Buffer.from([...bytes, value]);
}
const number = (field: number, value: number) => Buffer.concat([varint(field * 8), varint(value)]);
const part = (field: number, ...parts: Buffer[]) => {
  const body = Buffer.concat(parts);
  return Buffer.concat([varint(field * 8 + 2), varint(body.length), body]);
};
const text = (field: number, value: string) => part(field, Buffer.from(value));
const image = (...entries: Buffer[]) =>
  Buffer.concat([
    CRIU_HEAD,
    ...entries.flatMap((entry) => {
      const length = Buffer.alloc(4);
      length.writeUInt32LE(entry.length);
      return [length, entry];
    }),
  ]);
/** Builds the core image of a thread with this uid, these groups and one capability set (by default the effective). */
const core = (uid: number, groups: readonly number[], capabilities = 0, set = 11) =>
  image(
    part(
      5,
      part(
        10,
        ...[1, 3, 5, 7].map((field) => number(field, uid)),
        ...[2, 4, 6, 8].map((field) => number(field, 1000)),
        number(set, capabilities),
        ...groups.map((group) => number(14, group)),
      ),
    ),
  );
const mount = (kind: number, path: string, external: boolean) =>
  Buffer.concat([number(1, kind), text(7, path), ...(external ? [text(18, 'm1')] : [])]);

const user = { uid: 1000, gid: 1000, groups: [1000, 2000] };
const paths = ['/', '/tmp', '/proc'];
const handed = new Map([['/tmp', 'm1']]);
const mounts = mountsIn(image(mount(0, '/', false), mount(16, '/tmp', true), mount(1, '/proc', false)));

test('credentials and mounts are decoded, and a valid image passes the check', (t) => {
  const rights = rightsIn(core(1000, [1000, 2000]));
  t.deepEqual(rights, [{ uids: Array(4).fill(1000), gids: Array(4).fill(1000), groups: [1000, 2000], capable: false }]);
  t.deepEqual(mounts[1], { kind: 16, path: '/tmp', key: 'm1' });
  t.deepEqual(checkImages(rights, mounts, user, paths, handed), []);
});

test('images with root, foreign groups, capabilities or foreign mounts are refused', (t) => {
  const check = (bytes: Buffer, seen = mounts) => checkImages(rightsIn(bytes), seen, user, paths, handed).join();
  t.regex(check(core(0, [])), /another user/);
  t.regex(check(core(1000, [42])), /another user/);
  t.regex(check(core(1000, [], 2 ** 31)), /capabilities/);
  t.regex(check(core(1000, [], 1, 19)), /capabilities/, 'ambient capabilities');
  t.regex(check(image()), /no task/);
  t.regex(
    check(core(1000, []), [...mounts, { kind: 3, path: '/mnt', key: undefined }]),
    /\/mnt is not a mount of the job/,
  );
  t.regex(
    check(core(1000, []), [{ kind: 3, path: '/tmp', key: undefined }]),
    /\/tmp has an unexpected source or type \(CRIU fstype 3\)/,
  );
});

test('an external mount with the wrong key and a duplicate field are refused', (t) => {
  const check = (seen: typeof mounts) => checkImages(rightsIn(core(1000, [])), seen, user, paths, handed).join();
  const disk = { kind: 16, path: '/tmp', key: 'CRIU:EXTERNAL_DEV' };
  t.regex(
    check([disk]),
    /\/tmp has an unexpected source or type \(CRIU fstype 16\)/,
    'CRIU would mount a disk of this machine',
  );
  t.regex(check([{ kind: 1, path: '/proc', key: 'm1' }]), /\/proc/);
  const twice = Buffer.concat([mount(1, '/proc', false), text(7, '/etc')]);
  t.throws(() => mountsIn(image(twice)), { code: 'PLUMP_PROTOCOL' });
  t.throws(() => mountsIn(image(Buffer.concat([mount(1, '/proc', false), number(13, 1)]))), { code: 'PLUMP_PROTOCOL' });
  t.throws(() => namespacesIn(image(Buffer.concat([number(8, 5), number(8, 1)]))), { code: 'PLUMP_PROTOCOL' });
});

test('an image that CRIU would parse differently than the check does is refused', (t) => {
  const first = core(0, []).subarray(4);
  t.throws(() => rightsIn(Buffer.concat([first.subarray(0, 4), core(1000, []).subarray(8)])), {
    code: 'PLUMP_PROTOCOL',
  });
  const ids = (net: number) => part(3, number(5, 1), number(6, net), number(7, 3), number(8, 4), number(9, 5));
  const inventory = (...entry: Buffer[]) => image(Buffer.concat(entry)).subarray(4);
  t.deepEqual(rootNamespacesIn(inventory(ids(2))), [[1, 2, 3, 4, 5]]);
  t.throws(() => rootNamespacesIn(inventory(ids(2), ids(9))), { code: 'PLUMP_PROTOCOL' }, 'CRIU would take the last');
});

test('withoutMounts removes the given mounts and keeps the others', (t) => {
  const all = image(mount(0, '/', false), mount(16, '/media/stick', true), mount(1, '/proc', false));
  const remaining = withoutMounts(all, new Set(['/media/stick', '/else']));
  t.deepEqual(
    mountsIn(remaining).map(({ path }) => path),
    ['/', '/proc'],
  );
  t.deepEqual(withoutMounts(all, new Set()), all);
});

test('withoutDeletedSources clears the mark of external mounts only', (t) => {
  const [own, external] = [false, true].map((isExternal) =>
    Buffer.concat([mount(5, '/mnt', isExternal), number(16, 1)]),
  ) as [Buffer, Buffer];
  const root = mount(0, '/', false);
  t.deepEqual(
    withoutDeletedSources(image(root, own, external)),
    image(root, own, Buffer.concat([external, number(16, 0)])),
  );
});
