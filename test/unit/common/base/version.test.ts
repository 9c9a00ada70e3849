import { readFileSync } from 'node:fs';
import test from 'ava';
import { VERSION } from '#runtime/common/base/version.ts';

test('the version matches package.json and its lock file', (t) => {
  for (const file of ['package.json', 'package-lock.json']) {
    const { version } = JSON.parse(readFileSync(new URL(`../../../../${file}`, import.meta.url), 'utf8')) as {
      version: string;
    };
    t.is(version, VERSION, file);
  }
});
