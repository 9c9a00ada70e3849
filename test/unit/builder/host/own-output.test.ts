// Tests that a build never overwrites the user's files in the output directory.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { checkOutputDirectory } from '#builder/host/own-output.ts';

/** Creates an output directory from a map of paths to contents. */
function directoryWith(t: { teardown(fn: () => void): void }, files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(directory, file)), { recursive: true });
    writeFileSync(path.join(directory, file), text);
  }
  return directory;
}

const SUMS = '0123  pxe/grub/grub.cfg\n4567  plumpos.iso\n';
const OURS = { 'plumpos.iso': '', 'pxe/grub/grub.cfg': '', SHA256SUMS: SUMS, 'build.log': '' };

test("an output directory may be missing, empty, an earlier build's, or contain unrelated files", (t) => {
  t.notThrows(() => checkOutputDirectory(directoryWith(t, {}), true));
  t.notThrows(() => checkOutputDirectory('/nowhere/at/all', true));
  t.notThrows(() => checkOutputDirectory(directoryWith(t, { 'sources/mine.c': '', 'README.md': '' }), false));
  t.notThrows(() => checkOutputDirectory(directoryWith(t, OURS), false));
  t.notThrows(() => checkOutputDirectory(directoryWith(t, { ...OURS, 'sources/list': 'bash 5.2  (bash)\n' }), true));
});

test('the partial output of a killed build may be replaced', (t) => {
  const { SHA256SUMS, ...rest } = OURS;
  t.notThrows(() => checkOutputDirectory(directoryWith(t, { ...rest, '.new-Ab12/SHA256SUMS': SHA256SUMS }), false));
});

test('a build refuses to overwrite a file or directory that no build created', (t) => {
  const refused = (files: Readonly<Record<string, string>>, name: string, sources = false) => {
    const error = t.throws(() => checkOutputDirectory(directoryWith(t, files), sources), { code: 'PLUMP_INPUT' });
    t.true(error?.message.includes(`/${name} was not made by a build`), error?.message);
  };
  refused({ 'pxe/pxelinux.0': '' }, 'pxe/pxelinux.0');
  refused({ 'pxe/.hidden': '' }, 'pxe/.hidden');
  refused({ ...OURS, 'pxe/notes': '' }, 'pxe/notes');
  refused({ 'manifest.json': '{}' }, 'manifest.json');
  refused({ SHA256SUMS: '0123  debian.iso\n' }, 'SHA256SUMS');
  refused({ 'build.log': '' }, 'build.log');
  refused({ 'sources/main.c': '' }, 'sources', true);
  refused({ ...OURS, 'sources/list': 'eggs\n' }, 'sources', true);
});

test("the two images share an output directory, and neither overwrites the user's files", (t) => {
  const inner = 'pxe/plumpos-i586/root.cpio';
  const other = { 'plumpos-i586.iso': '', [inner]: '', 'SHA256SUMS-i586': `01  ${inner}\n23  plumpos-i586.iso\n` };
  for (const files of [OURS, other, { ...OURS, ...other }])
    for (const arch of ['amd64', 'i586'] as const)
      t.notThrows(() => checkOutputDirectory(directoryWith(t, files), false, arch));
  for (const mine of ['plumpos-i586.iso', 'pxe/plumpos-i586/notes'])
    t.throws(() => checkOutputDirectory(directoryWith(t, { ...OURS, [mine]: '' }), false, 'i586'), {
      message: new RegExp(`${mine} was not made by a build`),
    });
});
