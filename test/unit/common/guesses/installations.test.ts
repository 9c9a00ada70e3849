import test from 'ava';
import { installationOf } from '#runtime/common/guesses/installations.ts';

const EXISTING = new Set([
  '/h/conda/conda-meta',
  '/h/conda/envs/a/conda-meta',
  '/h/v/pyvenv.cfg',
  '/h/R/4.4/x/Meta/package.rds',
]);

test('a file belongs to its innermost environment, or else to its outermost library', (t) => {
  const expected = {
    '/h/conda/envs/a/lib/site-packages/m.py': '/h/conda/envs/a',
    '/h/conda/lib/x.so': '/h/conda',
    '/h/v/bin/python': '/h/v',
    '/h/R/4.4/x/R/x.rdb': '/h/R/4.4',
    '/h/.local/lib/site-packages/p/m.py': '/h/.local/lib/site-packages',
    '/h/p/node_modules/a/node_modules/b/index.js': '/h/p/node_modules',
    '/h/data/lib/input.txt': undefined,
    '/h/node_modules': undefined,
  };
  for (const [file, directory] of Object.entries(expected))
    t.is(
      installationOf(file, (path) => EXISTING.has(path)),
      directory,
      file,
    );
});
