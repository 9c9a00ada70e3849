import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { builderVerbs } from '#builder/commands/verbs.ts';
import { runProgram } from '#runtime/common/cli/cli.ts';

const cwd = mkdtempSync(path.join(os.tmpdir(), 'plumpos-test-'));
const env = { ...process.env, PLUMPOS_CACHE: path.join(cwd, 'cache'), PLUMPOS_LAB: path.join(cwd, 'lab') };

test.after.always(() => rmSync(cwd, { recursive: true, force: true }));

/** Runs `plumpos lab up WORDS…` where no image is, so that what is not refused ends there. */
async function up(words: string): Promise<string> {
  const err: string[] = [];
  const io = { env, cwd, interactive: false, terminal: false, signal: new AbortController().signal };
  const program = { verbs: builderVerbs, examples: [], version: '0' };
  const all = ['lab', 'up', ...words.split(' '), '--iso', '/nowhere.iso'];
  await runProgram(program, all, { ...io, out: () => {}, err: (line) => void err.push(line) });
  return err.join('\n');
}

test('values for a machine that can never be are refused; those for one that may come are told', async (t) => {
  t.regex(await up('2 --memory box=512'), /'box' is not a valid name for a lab machine.*PLUMP_USAGE/);
  t.regex(await up('2 --cpus n100=2'), /'n100' is not a valid name for a lab machine/);
  const later = await up('2 --memory n9=512');
  t.regex(later, /n9 is not in this lab yet/);
  t.regex(later, /nowhere\.iso/);
});

test('a disk is somebody’s, and there', async (t) => {
  t.regex(await up('1 --disk /etc/passwd'), /must start with the name of a node/);
  t.regex(await up('1 --head --disk head=/etc/passwd'), /must start with the name of a node/);
  t.regex(await up('1 --disk n1=nowhere.img'), new RegExp(`disk image ${cwd}/nowhere.img does not exist`));
});

test('a UEFI node with too little RAM, and arguments that reach nobody, are refused', async (t) => {
  t.regex(
    await up('2 --firmware uefi --medium cd --memory n2=256'),
    /n2 does not get past its UEFI firmware with 256 MB/,
  );
  t.regex(await up('1 --medium usb --append quiet'), /--append does not reach nodes that start from --medium usb/);
});

test('a 32-bit node is refused with UEFI, as a head, and under an unknown name', async (t) => {
  t.regex(await up('2 --arch n2=i586 --firmware uefi'), /the 32-bit image does not boot with --firmware uefi/);
  t.regex(await up('1 --head --arch head=i586'), /head is a head: --arch/);
  t.regex(await up('1 --arch i386'), /--arch i386: 'i386' is not a valid value/);
  t.regex(await up('2 --medium n2=cd --append quiet'), /--append does not reach nodes that start from --medium cd/);
});
