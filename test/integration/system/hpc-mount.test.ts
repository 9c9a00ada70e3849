import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { closeHpcMount, openHpcMount } from '#runtime/system/linux/files/hpc-mount.ts';
import { readMounts } from '#runtime/system/linux/files/mount-table.ts';

test('/run/hpc is a small file system that is removed completely, even after an agent was killed', (t) => {
  const parent = mkdtempSync(path.join(tmpdir(), 'plumpos-hpc-'));
  t.teardown(() => rmSync(parent, { recursive: true, force: true }));
  const directory = path.join(parent, 'hpc');
  const mounts = () => readMounts().filter((mount) => mount.path === directory);
  t.teardown(() => closeHpcMount(directory));
  openHpcMount(directory);
  openHpcMount(directory);
  t.is(mounts().length, 1, 'an existing mount is reused');
  for (const option of ['nosuid', 'nodev', 'noexec']) t.true(mounts()[0]?.options.includes(option), option);
  t.throws(() => writeFileSync(path.join(directory, 'much'), Buffer.alloc(32 * 2 ** 20)), { code: 'ENOSPC' });
  closeHpcMount(directory);
  t.false(existsSync(directory));
  mkdirSync(path.join(directory, 'else'), { recursive: true });
  t.throws(() => openHpcMount(directory), { code: 'PLUMP_REFUSED' });
  closeHpcMount(directory);
  t.true(existsSync(path.join(directory, 'else')), 'a foreign directory is left alone');
});
