import test from 'ava';
import { fateOf } from '#runtime/jobs/home-services/linux/read-home-mounts.ts';
import { passableMounts } from '#runtime/jobs/job/core/home-mounts.ts';

test('a migration keeps the directory of a closed mount, and drops a mount that the user cannot reach', (t) => {
  const followed = ['/', '/closed', '/usr/bin'].map((path) => ({ path, readOnly: false, noexec: false }));
  const passable = passableMounts(followed, (path) => path !== '/');
  t.deepEqual(
    followed.map(({ path }) => fateOf({ followed, unfollowed: [] }, passable, path)),
    ['served', 'folder', 'nothing'],
  );
});
