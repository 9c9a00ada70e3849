// Tests the layout of the source, and the import rules that the linter derives from it.
import { globSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { brokenRule } from '#builder/testing/layers.ts';

const root = path.resolve(import.meta.dirname, '../../../..');
const MAX_MODULES = 32;

test('a file may import what lies before it, and nothing after it', (t) => {
  t.is(brokenRule('jobs/home/journal.ts', 'system/linux/files/'), undefined);
  t.regex(brokenRule('system/linux/load.ts', 'jobs/home/'), /only the features before it/);
  t.regex(brokenRule('jobs/host/guest.ts', 'jobs/home/core/'), /only the features before it/);
  t.regex(brokenRule('tools/commands/jobs/ps.ts', 'agent/'), /may import only/);
  t.regex(brokenRule('jobs/home/core/start/start.ts', 'jobs/home/linux/'), /is pure/);
  t.throws(() => brokenRule('jobs/unlisted/a.ts', 'common/base/'), { message: /is in no feature/ });
});

test('no directory of source has many more than 30 modules', (t) => {
  const files = globSync('{builder,node-runtime}/**/*.{ts,tsx,c,h}', { cwd: root });
  const modules = new Set(files.map((file) => file.replace(/\.\w+$/, '')));
  const heaps = [...Map.groupBy(modules, path.dirname)].filter(([, names]) => names.length > MAX_MODULES);
  t.deepEqual(Object.fromEntries(heaps.map(([directory, names]) => [directory, names.length])), {});
});
