import test from 'ava';
import { installedPaths } from '#runtime/jobs/home-services/core/installed-paths.ts';

test('a declared directory is found in the innermost volume, also through a bind mount', (t) => {
  const volumes = [
    { path: '/', number: 0, isFile: false },
    { path: '/home', number: 1, isFile: false },
    { path: '/apps', number: 1, isFile: false, inner: '/shared/apps' },
    { path: '/opt', number: 2, isFile: false },
  ];
  const directories = ['/srv/env', '/home/a/env', '/homework', '/apps/env', '/apps', '/opt'];
  const expected = ['0/srv/env/', '1/a/env/', '0/homework/', '1/shared/apps/env/', '1/shared/apps/', '2/'];
  t.deepEqual(installedPaths(directories, volumes), expected);
});
