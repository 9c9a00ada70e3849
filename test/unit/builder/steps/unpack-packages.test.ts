// Tests recovering from a corrupt package cache.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import type { AptRoot } from '#builder/host/apt/apt-root.ts';
import { openApt } from '#builder/host/open-tools.ts';
import { unpackPackages } from '#builder/steps/unpack-packages.ts';

test('--no-cache unpacks packages again', async (t) => {
  const cache = mkdtempSync(path.join(tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(cache, { recursive: true, force: true }));
  const apt = await openApt({ env: process.env, notice: () => {} });
  const wanted = await apt.exact(['musl-dev']);
  const files = await apt.fetch(wanted);
  const unpack = async (fresh: boolean) => {
    const fakeApt = { fresh, fetch: async () => files } as unknown as AptRoot;
    const [unpacked] = await unpackPackages(cache, fakeApt, wanted);
    return path.join(unpacked?.folder ?? '', 'usr/share/doc/musl-dev/copyright');
  };
  const file = await unpack(false);
  const original = readFileSync(file, 'utf8');
  writeFileSync(file, 'damaged');
  t.is(readFileSync(await unpack(false), 'utf8'), 'damaged');
  t.is(readFileSync(await unpack(true), 'utf8'), original);
});
