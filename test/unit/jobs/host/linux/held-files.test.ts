// Replaces an open file at each moment at which the source of a migration looks at the task that holds it.
import { closeSync, mkdtempDisposableSync, openSync, realpathSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import test from 'ava';
import { replacedFiles } from '#runtime/jobs/host/core/task-check.ts';
import { listHeld } from '#runtime/jobs/host/linux/held-files.ts';
import { useBuiltReader } from '../../../../helpers/system/task-reader.ts';

await useBuiltReader();

/** Returns what the target finds after a restore, and whether the source looked as often as `look`. */
function replaceAt(look) {
  using scratch = mkdtempDisposableSync(`${realpathSync(tmpdir())}/held-`);
  const path = `${scratch.path}/held`;
  for (const name of [path, `${path}.new`]) writeFileSync(name, '');
  const fd = openSync(path, 'r');
  let looks = 0;
  const task = {
    name: 'node',
    get hostPid() {
      if (++looks === look) renameSync(`${path}.new`, path);
      return process.pid;
    },
  };
  const { files, paths } = listHeld([task], { mounts: [{ path: scratch.path }] });
  const restored = { path, inode: String(statSync(path, { bigint: true }).ino) };
  closeSync(fd);
  return { problems: replacedFiles({ files, tasks: [{ files: paths[0] }] }, [restored]), isReplaced: looks >= look };
}

test('the target notices a replaced file, at whichever moment of the listing it was replaced', (t) => {
  for (let look = 1; ; look++) {
    const { problems, isReplaced } = replaceAt(look);
    t.is(problems.length, isReplaced ? 1 : 0, `replaced at look ${look}`);
    if (!isReplaced) break;
  }
});

test('a task whose mappings cannot be read does not count as one that holds no files', (t) => {
  t.throws(() => listHeld([{ name: 'gone', hostPid: 2 ** 22 }], { mounts: [] }), {
    message: /cannot read .*maps/,
  });
});
