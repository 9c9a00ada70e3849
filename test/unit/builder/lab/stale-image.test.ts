// Tests how `lab up` notices that its image is older than the sources.
import { utimesSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { sourceNewerThan } from '#builder/lab/stale-image.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

test('an image is stale after a change of a source or an add-on, until the next build', (t) => {
  const sources = ['node-runtime/jobs/home/a.ts', 'packages/list'];
  const root = folderWith(t, [...sources, 'test/a.ts', 'final/plumpos.iso']);
  let time = Date.now() / 1000;
  const afterChangeOf = (name: string) => {
    utimesSync(path.join(root, name), time, (time += 10));
    return sourceNewerThan(path.join(root, 'final/plumpos.iso'), root, root);
  };
  for (const source of sources) {
    t.is(afterChangeOf('final'), undefined);
    t.is(afterChangeOf('test/a.ts'), undefined);
    t.is(afterChangeOf(source), path.join(root, source));
  }
});
