import { mkdirSync, mkdtempSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { unpackDebs } from '#builder/host/apt/unpack-deb.ts';

test("a package's link to a directory of this machine is made relative, and is not followed", async (t) => {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-unpack-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const at = (name) => path.join(directory, name);
  for (const name of ['tree/DEBIAN', 'tree/usr', 'outside']) mkdirSync(at(name), { recursive: true });
  const control = 'Package: tool\nVersion: 1\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: x\n';
  writeFileSync(at('tree/DEBIAN/control'), control);
  symlinkSync(at('outside'), at('tree/usr/certs'));
  symlinkSync('/absolute', at('outside/link'));
  await execa('dpkg-deb', ['--root-owner-group', '--build', at('tree'), at('tool.deb')]);
  await unpackDebs([at('tool.deb')], at('unpacked'));
  t.is(readlinkSync(at('unpacked/usr/certs')), `..${at('outside')}`);
  t.is(readlinkSync(at('outside/link')), '/absolute');
});
