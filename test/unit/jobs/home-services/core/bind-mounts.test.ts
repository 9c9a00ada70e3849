// Which of home's bind mounts use the volume of another mount.
import test from 'ava';
import { chooseBinds, possibleBinds, sourcePath } from '#runtime/jobs/home-services/core/bind-mounts.ts';
import { chooseMounts } from '#runtime/jobs/job/core/home-mounts.ts';
import { parseMounts } from '#runtime/system/linux/files/mount-table.ts';

const ROOT = '1 1 8:1 / / rw - ext4 sda1 rw';
const DISK = '2 1 8:2 / /disk rw - ext4 sda2 rw';
const BIND = '3 1 8:2 /a/b /mnt rw - ext4 sda2 rw';

function bindsIn(...lines: string[]): string[] {
  const table = parseMounts([ROOT, ...lines].join('\n'));
  const binds = chooseBinds(possibleBinds(table, chooseMounts(table, ['/disk', '/mnt']).followed));
  return binds.map((bind) => `${bind.path} = ${sourcePath(bind)}`);
}

test('a bind mount uses the outermost mount that shows its source', (t) => {
  t.deepEqual(bindsIn(DISK), []);
  t.deepEqual(bindsIn('3 1 8:1 /srv /mnt rw - ext4 sda1 rw'), ['/mnt = /srv']);
  t.deepEqual(bindsIn(BIND, '4 1 8:2 /a /a rw - ext4 sda2 rw', DISK), ['/a = /disk/a', '/mnt = /disk/a/b']);
  t.deepEqual(bindsIn(BIND, '4 1 8:2 /a /x rw - ext4 sda2 rw'), ['/mnt = /x/b']);
  t.deepEqual(bindsIn(BIND, '4 1 8:2 /a/bc /x rw - ext4 sda2 rw'), []);
});

test('of two mounts of one directory, the one with fewer restrictions has the volume', (t) => {
  t.deepEqual(bindsIn(DISK, '3 1 8:2 / /a ro - ext4 sda2 rw'), ['/a = /disk']);
  t.deepEqual(bindsIn(DISK, '3 1 8:2 / /mnt rw - ext4 sda2 rw'), ['/mnt = /disk']);
});

test('a bind mount that allows more than the outer mount keeps its own volume', (t) => {
  for (const options of ['ro', 'rw,noexec', 'rw,idmapped'])
    t.deepEqual(bindsIn(`2 1 8:2 / /disk ${options} - ext4 sda2 rw`, BIND), [], options);
});

test('a bind mount keeps its own volume if it shows what another mount covers at its source', (t) => {
  const cover = (parent: number, path: string) => `${10 + parent} ${parent} 0:${parent} / ${path} rw - tmpfs t rw`;
  for (const path of ['/disk/a', '/disk/a/b', '/disk/a/b/c'])
    t.deepEqual(bindsIn(DISK, BIND, cover(2, path)), [], path);
  for (const covers of [[cover(2, '/disk/a/bc')], [cover(3, '/mnt/c')], [cover(2, '/disk/a/b/c'), cover(3, '/mnt/c')]])
    t.deepEqual(bindsIn(DISK, BIND, ...covers), ['/mnt = /disk/a/b']);
  t.deepEqual(bindsIn('3 1 8:1 /srv /srv rw - ext4 sda1 rw'), [], 'a directory that is bound onto itself');
  t.deepEqual(bindsIn('3 1 8:1 / /mnt rw - ext4 sda1 rw'), [], 'the root without the mounts on it');
});

test('subvolumes, network mounts and deleted sources keep their own volumes', (t) => {
  const top = '2 1 0:30 / /disk rw - btrfs sda2 rw,subvolid=5';
  t.deepEqual(bindsIn(top, '3 1 0:30 /@a /mnt rw - btrfs sda2 rw,subvolid=256'), []);
  t.deepEqual(bindsIn(top, '3 1 0:30 /a /mnt rw - btrfs sda2 rw,subvolid=5'), ['/mnt = /disk/a']);
  t.deepEqual(bindsIn('2 1 0:40 / /disk rw - nfs4 s:/ rw', '3 1 0:40 /a /mnt rw - nfs4 s:/a rw'), []);
  t.deepEqual(bindsIn(DISK, '3 1 8:2 /a//deleted /mnt rw - ext4 sda2 rw'), []);
});
