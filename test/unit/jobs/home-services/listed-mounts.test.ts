// Tests the stored lists of `plumpos mounts`.
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { ListedMounts } from '#runtime/jobs/home-services/listed-mounts.ts';

test('each user has her own list, which only root can change on disk and which a failed change leaves alone', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-mounts-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const open = () => new ListedMounts(directory, { warn: t.fail });
  const listed = open();
  listed.change(1000, { add: ['/net/b', '/net/ä', '/net/b'] });
  listed.change(1001, { add: ['/net/c'] });
  t.throws(() => listed.change(1000, { add: ['/x'], remove: ['/net/c'] }), { message: '/net/c is not in your list' });
  const many = Array.from({ length: 63 }, (_, index) => `/${index}`);
  t.throws(() => listed.change(1000, { add: many }), { message: /the maximum is 64$/ });
  t.deepEqual([open().list(1000), open().list(1001), open().list(1002)], [['/net/b', '/net/ä'], ['/net/c'], []]);
  t.is(listed.of(1000)[1], '/net/\xc3\xa4', "a job's paths are bytes");
  t.is(statSync(path.join(directory, 'mounts.json')).mode & 0o077, 0);
});
