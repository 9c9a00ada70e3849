// The build fetches a newer CRIU for heads, and does without it if its suite cannot be reached.
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { fetchNewerCriu, newerCriuSources } from '#builder/steps/programs/newer-criu.ts';

/** Fetches from a mirror that has no suites. */
async function fetchFromEmptyMirror(imageCriu: string) {
  const cache = mkdtempSync(path.join(os.tmpdir(), 'plumpos-newer-criu-'));
  using _ = { [Symbol.dispose]: () => rmSync(cache, { recursive: true }) };
  const sources = newerCriuSources({ mirror: `file:${cache}/mirror`, keyring: undefined });
  const warnings: string[] = [];
  const report = { notice: () => {}, warn: (text: string) => void warnings.push(text) };
  return { criu: await fetchNewerCriu(imageCriu, { cache, sources }, report), warnings };
}

test('a mirror without the testing suite gives a warning instead of failing the build', async (t) => {
  const { criu, warnings } = await fetchFromEmptyMirror('4.1.1');
  t.is(criu, undefined);
  t.regex(warnings.join(), /^heads get only CRIU 4\.1\.1, .* from Debian forky failed: /);
});

test('an image whose own CRIU is new enough needs no second one', async (t) => {
  t.deepEqual(await fetchFromEmptyMirror('4.2.1'), { criu: undefined, warnings: [] });
});
