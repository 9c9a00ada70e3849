// Which of home's mounts a job sees on other members.
import test from 'ava';
import type { MountFate } from '#runtime/common/model/job/guest-ops.ts';
import {
  chooseMounts,
  emptyMounts,
  mountsNow,
  passableMounts,
  touchedMounts,
} from '#runtime/jobs/job/core/home-mounts.ts';
import { parseMounts } from '#runtime/system/linux/files/mount-table.ts';

const MOUNTINFO = String.raw`22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro
23 22 0:21 / /proc rw,nosuid - proc proc rw
24 22 0:22 / /sys rw,nosuid - sysfs sysfs rw
25 22 0:5 / /dev rw,nosuid - devtmpfs udev rw
26 25 0:23 / /dev/pts rw - devpts devpts rw
27 22 0:24 / /run rw,nosuid - tmpfs tmpfs rw
28 27 0:40 / /run/user/1000 rw - tmpfs tmpfs rw
29 22 0:30 / /tmp rw,nosuid,nodev shared:3 - tmpfs tmpfs rw
30 22 8:17 / /home rw,relatime shared:4 - ext4 /dev/sdb1 rw
31 30 0:41 / /home/alice/secret rw - fuse.encfs encfs rw
32 22 8:33 / /media/my\040disk ro,noexec - vfat /dev/sdc1 ro
33 22 0:50 / /srv rw - nfs4 server:/ rw
34 22 0:51 / /misc rw - autofs auto rw`;

test('the root, other disks and a tmpfs are followed, with parents first', (t) => {
  const { followed } = chooseMounts(parseMounts(MOUNTINFO));
  t.deepEqual(
    followed.map((mount) => mount.path),
    ['/', '/home', '/media/my disk', '/tmp'],
  );
  t.like(followed[2], { readOnly: true, noexec: true });
});

test('each other mount has a reason, and /proc, /sys and /dev are ignored', (t) => {
  const { unfollowed } = chooseMounts(parseMounts(`${MOUNTINFO}\n40 22 0:60 / /mnt/proc rw - proc proc rw`), [
    '/mnt/proc',
  ]);
  const notListed = "jobs get this file system only after 'plumpos mounts --add'";
  t.deepEqual(Object.fromEntries(unfollowed.map(({ path, reason }) => [path, reason])), {
    '/home/alice/secret': notListed,
    '/misc': notListed,
    '/mnt/proc': 'a file system of the type proc cannot be served',
    '/run': 'it is local to this machine',
    '/run/user/1000': 'it is local to this machine',
    '/srv': notListed,
  });
});

test('a FUSE or network mount is followed only if it holds a wanted path, and never in /run', (t) => {
  const table = parseMounts(`${MOUNTINFO}\n40 28 0:60 / /run/user/1000/gvfs rw - fuse.gvfsd-fuse gvfs rw`);
  const remote = (...wanted: string[]) =>
    chooseMounts(table, wanted).followed.flatMap((mount) => (mount.remote ? mount.path : []));
  t.deepEqual(remote('/', '/home/alice', '/srvx'), []);
  t.deepEqual(remote('/run/user/1000/gvfs/x'), ['/run/user/1000/gvfs']);
  t.deepEqual(remote('/home/alice/secret', '/srv/data/x'), ['/home/alice/secret', '/srv']);
});

test("only the wanted mounts in an automounter's directory are followed, also after a migration", (t) => {
  const table = `${MOUNTINFO}\n40 34 0:60 / /misc/alice rw - nfs4 s:/a rw\n41 34 8:1 /b /misc/bob rw - ext4 /dev/sda1 rw`;
  const { followed, unfollowed } = chooseMounts(parseMounts(table), ['/misc/alice/work']);
  const touched = (path: string) => touchedMounts(unfollowed, [path])[0]?.path;
  t.deepEqual(['/misc/alice/x', '/misc/bob/x', '/misc/carol'].map(touched), [undefined, '/misc/bob', '/misc']);
  const mounts = [...emptyMounts(unfollowed), ...followed].filter(({ path }) => path.startsWith('/misc'));
  const now = mountsNow(mounts, (path) => (path === '/misc' ? 'folder' : 'served'));
  t.deepEqual(
    now.map(({ path, empty, gone }) => [path, empty, gone]),
    [
      ['/misc', true, undefined],
      ['/misc/alice', undefined, undefined],
    ],
  );
});

test('a mount that an initramfs made before the root is still visible', (t) => {
  const [root = '', ...rest] = MOUNTINFO.split('\n');
  const { unfollowed } = chooseMounts(parseMounts([...rest, root].join('\n')));
  t.true(unfollowed.some((mount) => mount.path === '/run'));
});

test('a later mount hides the mounts at and below its path', (t) => {
  const over = `${MOUNTINFO}\n40 22 0:60 / /home rw - tmpfs tmpfs rw`;
  const { followed, unfollowed } = chooseMounts(parseMounts(over));
  t.is(followed.filter((mount) => mount.path === '/home').length, 1);
  t.false(unfollowed.some((mount) => mount.path === '/home/alice/secret'));
});

test('a mount below an unfollowed mount is not followed either', (t) => {
  const below = `${MOUNTINFO}\n40 33 8:49 / /srv/disk rw - ext4 /dev/sdd1 rw`;
  const { followed, unfollowed } = chooseMounts(parseMounts(below));
  t.false(followed.some((mount) => mount.path === '/srv/disk'));
  t.like(unfollowed.at(-1), { path: '/srv/disk', reason: unfollowed.at(-2)?.reason });
  const root = '1 0 0:2 / / rw - ramfs ramfs rw\n2 1 0:3 / /tmp rw - tmpfs tmpfs rw';
  t.deepEqual(chooseMounts(parseMounts(root)).followed, [], 'an unfollowed root excludes every mount');
});

test('an unfollowed mount is replaced by an empty read-only directory', (t) => {
  const below = `${MOUNTINFO}\n40 33 8:49 / /srv/disk rw - ext4 /dev/sdd1 rw`;
  const empty = emptyMounts(chooseMounts(parseMounts(below)).unfollowed);
  t.deepEqual(
    empty.map((mount) => mount.path),
    ['/home/alice/secret', '/misc', '/srv'],
    'only the topmost mounts, and not /run',
  );
  t.true(empty.every((mount) => mount.empty && mount.readOnly));
});

test('a mount that the user may not enter becomes an empty directory, without the mounts below it', (t) => {
  const { followed } = chooseMounts(parseMounts(`${MOUNTINFO}\n40 30 0:60 / /home/bob rw - tmpfs t rw`));
  const reachable = passableMounts(followed, (path) => path.startsWith('/home'));
  t.deepEqual(
    reachable.map((mount) => mount.path),
    ['/', '/home', '/media/my disk', '/tmp'],
  );
  t.deepEqual(reachable[1], { path: '/home', readOnly: true, noexec: true, empty: true });
  t.deepEqual(
    mountsNow(reachable, () => 'served'),
    reachable,
    'it stays empty after a migration, even if it is open by then',
  );
});

test('a mount in a directory that the user may not enter is left out', (t) => {
  const { followed, unfollowed } = chooseMounts(parseMounts(MOUNTINFO));
  const reachable = passableMounts([...followed, ...emptyMounts(unfollowed)], (path) =>
    /^\/(?:media|home\/alice)/.test(path),
  );
  t.deepEqual(
    reachable.map((mount) => mount.path),
    ['/', '/home', '/tmp', '/misc', '/srv'],
  );
});

test('the innermost unfollowed mount of each path is listed once', (t) => {
  const { unfollowed } = chooseMounts(parseMounts(MOUNTINFO));
  const touched = (...paths: string[]) => touchedMounts(unfollowed, paths).map((mount) => mount.path);
  t.deepEqual(touched('/home/alice', '/srvx', '/usr/bin/awk'), []);
  t.deepEqual(touched('/srv/bin/tool', '/srv'), ['/srv']);
  t.deepEqual(touched('/run/user/1000/doc', '/home/alice/secret/x'), ['/run/user/1000', '/home/alice/secret']);
});

test('an unmounted disk becomes an empty directory, or is gone if its mount point was removed', (t) => {
  const of = (path: string) => ({ path, readOnly: false, noexec: false });
  const mounts = [of('/'), of('/home'), of('/home/a'), of('/home/a/b'), of('/srv')];
  const fates: Record<string, MountFate> = { '/home/a': 'folder', '/srv': 'nothing' };
  const now = mountsNow(mounts, (path) => fates[path] ?? 'served');
  t.deepEqual(
    now.map(({ empty, gone }) => (gone ? 'gone' : empty ? 'empty' : 'there')),
    ['there', 'there', 'empty', 'gone', 'gone'],
  );
  const later = mountsNow(now, () => 'served');
  t.deepEqual(later, now, 'a dropped mount does not come back');
});

test('disks below /run/media are served like any other, and the rest of /run stays closed', (t) => {
  const disks = ['A ext4', 'B exfat', 'C fuseblk'].map((disk, i) => {
    const [label, type] = disk.split(' ');
    return `${50 + i} 27 8:${70 + i} / /run/media/alice/${label} rw - ${type} /dev/sd${label} rw`;
  });
  const mounts = parseMounts([MOUNTINFO, ...disks].join('\n'));
  const inRun = (some) => some.map(({ path }) => path).filter((path) => path.startsWith('/run'));
  const { followed, unfollowed } = chooseMounts(mounts);
  t.deepEqual(inRun(followed), ['/run/media/alice/A', '/run/media/alice/B']);
  t.true(followed.every(({ remote }) => remote === undefined));
  t.like(
    emptyMounts(unfollowed).filter(({ path }) => path.startsWith('/run')),
    [{ path: '/run', empty: true, automounts: true }],
  );
  const touched = touchedMounts(unfollowed, [
    '/run/media/alice/A/x',
    '/run/media/alice/C/x',
    '/run/user/1000/bus',
    '/run/x',
  ]);
  t.deepEqual(inRun(touched), ['/run/media/alice/C', '/run/user/1000', '/run']);
  t.is(inRun(chooseMounts(mounts, ['/run/media/alice/C']).followed).at(-1), '/run/media/alice/C');
});
