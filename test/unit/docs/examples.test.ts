// docs/examples.md must show the scripts exactly as test/full/examples runs them.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';

const docs = path.resolve(import.meta.dirname, '../../../docs');
const read = (file: string) => readFileSync(path.join(docs, file), 'utf8');

test('docs/examples.md shows the whole text of every example script', (t) => {
  const page = read('examples.md');
  const missing = globSync('examples/*.sh', { cwd: docs }).filter(
    (script) => !page.includes(`\n\n${read(script).replace(/^(?=.)/gm, '    ')}\n`),
  );
  t.deepEqual(missing, []);
});
