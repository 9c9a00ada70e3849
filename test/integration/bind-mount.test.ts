// Tests that the bind mounts of exports do not propagate back into home's own directories.

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { readMounts } from '#runtime/linux/mount-table.ts';
import { bindMount, mount, unmount } from '#runtime/linux/mounts.ts';

/** MS_SHARED of mount(2). systemd makes every mount shared. */
const SHARED = 1 << 20;

test("an export's mounts do not propagate to home's directories when mounts are shared, as under systemd", (t) => {
  const base = mkdtempSync(path.join(tmpdir(), 'plumpos-bind-'));
  const [root, tree] = [path.join(base, 'root'), path.join(base, 'tree')];
  const mounted = (at: string) => readMounts().filter((entry) => entry.path === at).length;
  t.teardown(() => {
    for (const at of [`${tree}/home`, tree, `${root}/home`, root]) while (mounted(at) > 0) unmount(at);
    rmSync(base, { recursive: true });
  });
  for (const directory of [root, tree]) mkdirSync(directory);
  mount({ source: 'none', target: root, type: 'tmpfs' });
  mount({ source: 'none', target: root, flags: SHARED });
  mkdirSync(`${root}/home`);
  mount({ source: 'none', target: `${root}/home`, type: 'tmpfs' });
  bindMount(root, tree, 0);
  bindMount(`${root}/home`, `${tree}/home`, 0);
  t.is(mounted(`${tree}/home`), 1);
  t.is(mounted(`${root}/home`), 1);
});
