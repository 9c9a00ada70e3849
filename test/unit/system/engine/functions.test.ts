// Checks that the static engine has every C function that the agent declares. A missing one would fail only when called.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { NOT_ON_THE_ENGINE } from '#runtime/system/engine/api.ts';

const root = path.resolve(import.meta.dirname, '../../../..');
const namesIn = (file: string, pattern: RegExp) =>
  [...readFileSync(path.join(root, file), 'utf8').matchAll(pattern)].map(([, name = '']) => name);

test('the engine has every function of the C library that the agent and the tools declare', (t) => {
  const provided = namesIn('node-runtime/system/engine/native/functions.h', /^[A-Z_]+\((\w+)/gm);
  const files = globSync('node-runtime/**/*.ts', { cwd: root, exclude: NOT_ON_THE_ENGINE });
  const declared = files.flatMap((file) => namesIn(file, /\b(\w+): \{\s*arguments: \[/g));
  t.true(declared.includes('setns'), 'the declarations are found');
  t.deepEqual(
    declared.filter((name) => !provided.includes(name)),
    [],
  );
});
