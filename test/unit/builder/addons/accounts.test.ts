// Tests how a node creates the accounts of add-ons, with the image's own shell.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { busybox } from '../../../helpers/builder/busybox.ts';

const rootfs = path.resolve(import.meta.dirname, '../../../../rootfs/root');

test('sysusers.d files create users, groups and memberships, and change no existing account', async (t) => {
  const root = mkdtempSync(path.join(os.tmpdir(), 'plumpos-accounts-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  for (const directory of ['etc/sysusers.d', 'usr/lib/sysusers.d'])
    mkdirSync(path.join(root, directory), { recursive: true });
  for (const file of ['etc/passwd', 'etc/group']) cpSync(path.join(rootfs, file), path.join(root, file));
  writeFileSync(path.join(root, 'etc/sysusers.d/mine.conf'), '# mine\r\nu slurm 64030\r\n\r\nu root 7\r\nu taken 1000');
  const ofPackage = 'u slurm - "Slurm" /x\nu! munge -\ng log -\nm munge log\nm slurm log\nu bad:name -\n';
  writeFileSync(path.join(root, 'usr/lib/sysusers.d/package.conf'), ofPackage);
  const script = `. "$0/usr/lib/plumpos/boot/addons.sh"; add_accounts "$1"`;
  await execa(await busybox(), ['sh', '-c', script, rootfs, root]);
  const added = (file: string) =>
    readFileSync(path.join(root, file), 'utf8')
      .replace(readFileSync(path.join(rootfs, file), 'utf8'), '')
      .trim()
      .split('\n');
  t.deepEqual(
    added('etc/passwd'),
    ['slurm:x:64030:64030', 'taken:x:998:998', 'munge:x:999:999'].map((user) => `${user}::/nonexistent:/bin/false`),
  );
  t.deepEqual(added('etc/group'), ['slurm:x:64030:', 'taken:x:998:', 'munge:x:999:', 'log:x:997:munge,slurm']);
});
