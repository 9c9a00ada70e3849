// Unpacking and installing a head's program tree.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { zstdCompressSync } from 'node:zlib';
import test from 'ava';
import { execa } from 'execa';
import { stageHeadTree } from '#runtime/tools/head/head-tree.ts';

const FILES = ['agent.cjs', 'tools.cjs', 'bin/node'];

async function install(archive: string, target: string): Promise<void> {
  using staged = await stageHeadTree({ archive }, target);
  staged.install();
}

async function packedTree(t: { teardown(end: () => void): void }) {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-tree-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  mkdirSync(path.join(directory, 'plumpos/bin'), { recursive: true });
  for (const file of FILES) writeFileSync(path.join(directory, 'plumpos', file), file);
  const { stdout } = await execa('tar', ['-c', '-C', directory, 'plumpos'], { encoding: 'buffer' });
  return { directory, bytes: zstdCompressSync(stdout), target: path.join(directory, 'target') };
}

test('unpacking succeeds even if tar exits before the last write is acknowledged', async (t) => {
  const { directory, bytes, target } = await packedTree(t);
  const archive = path.join(directory, 'head.tar.zst');
  writeFileSync(archive, bytes);
  for (let i = 0; i < 50; i++) await t.notThrowsAsync(install(archive, target));
  for (const file of FILES) t.is(readFileSync(path.join(target, file), 'utf8'), file);
});

test('a truncated archive is reported as damaged', async (t) => {
  const { directory, bytes, target } = await packedTree(t);
  const archive = path.join(directory, 'head.tar.zst');
  writeFileSync(archive, bytes.subarray(0, bytes.length / 2));
  const error = await t.throwsAsync(install(archive, target));
  t.regex(error?.message ?? '', /head.tar.zst is damaged/);
});
