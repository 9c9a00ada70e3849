// Tests which files `test full --changed` takes from git. It is no unit test, because those need no git.
import { writeFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { changedFiles } from '#builder/testing/changed-parts.ts';

test('--changed sees committed, edited and new files, and refuses an unknown commit', async (t) => {
  await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'plumpos-changed-'));
  const git = (...args: string[]) =>
    execa('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], { cwd: directory.path });
  const write = (name: string) => writeFileSync(path.join(directory.path, name), name);
  await git('init');
  for (const name of ['old', 'edited', 'committed']) {
    write(name);
    await git('add', name);
    await git('commit', '-m', name);
  }
  writeFileSync(path.join(directory.path, 'edited'), 'other text');
  write('new é');
  t.deepEqual(await changedFiles(directory.path, 'HEAD~1'), ['committed', 'edited', 'new é']);
  await t.throwsAsync(changedFiles(directory.path, 'nowhere'), { code: 'PLUMP_USAGE', message: /since 'nowhere'/ });
});
