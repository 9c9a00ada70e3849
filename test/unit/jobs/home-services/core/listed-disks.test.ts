import test from 'ava';
import { checkListedDisks } from '#runtime/jobs/home-services/core/listed-disks.ts';
import { parseMounts } from '#runtime/system/linux/files/mount-table.ts';

const TABLE = parseMounts(`1 1 8:1 / / rw - ext4 /dev/sda1 rw
2 1 8:2 /@home /home rw - btrfs /dev/sda2 rw
3 1 8:2 /@data /data rw - btrfs /dev/sda2 rw
4 1 8:2 /@home/ann/project/results /srv/results rw - btrfs /dev/sda2 rw
5 2 0:50 / /home/bea rw - ecryptfs /home/.ecryptfs/bea rw`);
const check = (kinds) => () =>
  checkListedDisks(
    Object.entries(kinds).map(([path, kind]) => ({ path, kind })),
    TABLE,
  );

test('a list may have subvolumes of one disk, nested paths, and two read-only paths of one directory', (t) => {
  t.notThrows(check({ '/data': 'write', '/home/ann/project': 'read', '/home/ann/project/out': 'write' }));
  t.notThrows(check({ '/home/ann/project': 'read', '/srv/results': 'read' }));
});

test('a list is refused if it has a writable directory by two paths', (t) => {
  const message = /\/srv\/results and \/home\/ann\/project\/results are the same directory/;
  t.throws(check({ '/home/ann/project': 'write', '/srv/results': 'read' }), { message });
  t.throws(check({ '/home/ann/project': 'read', '/srv/results': 'write' }), { message });
});

test('a list is refused if it has a path on eCryptfs', (t) => {
  t.throws(check({ '/home/bea/project': 'read' }), { message: /\/home\/bea\/project is on eCryptfs/ });
});
