// Tests the helper that compiles the C programs of other tests.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { compileC } from '../../../helpers/system/compile-c.ts';

const MISTAKES = `
#include <limits.h>
#include <stdlib.h>
int main(int count, char **words) {
	(void)words;
	if (count == 1) return 0;
	volatile int most = INT_MAX;
	if (count == 2) return most + count;
	char *volatile byte = malloc(1);
	free(byte);
	return *byte;
}`;

test('the pinned compiler builds test programs whose sanitizers detect overflow and use after free', async (t) => {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, 'mistakes.c'), MISTAKES);
  const program = path.join(directory, 'mistakes');
  await compileC(program, ['mistakes.c'], { cwd: directory, sanitize: true });
  const run = (...args: string[]) => spawnSync(program, args, { encoding: 'utf8' });
  t.is(run().status, 0);
  t.regex(run('a').stderr, /signed integer overflow/);
  t.regex(run('a', 'b').stderr, /AddressSanitizer: heap-use-after-free/);
});
