// Tests that the join code never appears on QEMU's command line or in an error message.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { commandLine, shownCommand } from '#builder/lab/command-line.ts';
import { kernelFiles } from '#builder/lab/pxe-root.ts';

const CODE = 'plump-4r7k-secret';

/** Creates the parts of a TFTP root that kernelFiles reads. */
function tftpRoot(t: { teardown(fn: () => void): void }): string {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  mkdirSync(path.join(directory, 'plumpos'));
  writeFileSync(path.join(directory, 'plumpos.ipxe'), 'set kernel linux61\n');
  writeFileSync(path.join(directory, 'plumpos/config.json'), '{"format":1,"image":"0123"}\n');
  return directory;
}

test('the join code reaches a node in a separate archive, not on the command line', (t) => {
  const pxe = tftpRoot(t);
  const kernel = kernelFiles(pxe, `plumpos.join=other plumpos.hostname=n1 plumpos.join=${CODE} x=y`);
  t.regex(kernel.append, / plumpos\.hostname=n1 x=y$/);
  t.is(kernel.initrds.at(-2), path.join(pxe, 'root.cpio'));
  const archive = Buffer.from(kernel.initrds.at(-1) as Uint8Array).toString('latin1');
  t.regex(archive, /medium\/plumpos\/config\.json\0/);
  t.true(archive.includes(`{"format":1,"image":"0123","join":"${CODE}"}\n`));
  const base = { name: 'n1', memoryMB: 256, drives: [], nics: [], timeLimitSeconds: 60 } as const;
  const args = commandLine({ ...base, firmware: 'bios', kernel }, { path: (file) => file });
  t.false(args.join(' ').includes(CODE));
});

test('no archive is added without a join code, and error messages redact the code', (t) => {
  t.is(kernelFiles(tftpRoot(t), 'x=y').initrds.length, 3);
  t.is(shownCommand(['qemu', '-append', `quiet plumpos.join=${CODE} x=y`]), 'qemu -append quiet plumpos.join=… x=y');
});
