// Every place that names the version agrees.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { VERSION } from '#runtime/common/base/version.ts';
import { ENTRY_LIMITS } from '#runtime/common/model/member/gossip-message.ts';

const textOf = (file: string) => readFileSync(path.resolve(import.meta.dirname, '../../..', file), 'utf8');

test('the npm package and the newest release in the changelog have the version, and gossip has room for it', (t) => {
  t.is(JSON.parse(textOf('package.json')).version, VERSION);
  t.is(/^## (?!Unreleased$)(.*)/m.exec(textOf('CHANGELOG.md'))?.[1], VERSION);
  t.true(VERSION.length <= ENTRY_LIMITS.release);
});
