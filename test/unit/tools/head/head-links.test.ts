// The links from /usr/local into a head's program tree.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import {
  headLinks,
  makeLinks,
  missingDirectories,
  removeEmptyDirectories,
  removeLinks,
} from '#runtime/tools/head/head-links.ts';

const TARGETS = {
  program: '/tree/bin/plumpos',
  completion: '/tree/share/completion.bash',
  manPage: '/tree/share/plumpos.1',
};

test('links never replace or shadow another program, and removing them leaves no trace', (t) => {
  const local = mkdtempSync(path.join(tmpdir(), 'plumpos-links-'));
  t.teardown(() => rmSync(local, { recursive: true }));
  const at = (name: string) => path.join(local, name);
  for (const directory of ['bin', 'other', 'share']) mkdirSync(at(directory));
  writeFileSync(at('bin/mps'), 'mine');
  writeFileSync(at('other/migrate'), 'mine');

  const links = headLinks(['plumpos', 'mps', 'migrate', 'runon'], TARGETS, local, `${at('other')}:${at('bin')}:`);
  const directories = missingDirectories(links.map((link) => link.at));
  makeLinks(links);
  t.deepEqual(readdirSync(at('bin')).toSorted(), ['mps', 'plumpos', 'runon']);
  t.deepEqual(readdirSync(at('share/bash-completion/completions')).toSorted(), ['plumpos', 'runon']);
  t.is(readlinkSync(at('share/man/man1/plumpos.1')), TARGETS.manPage);

  rmSync(at('bin/runon'));
  symlinkSync('/elsewhere/runon', at('bin/runon'));
  writeFileSync(at('share/man/other.1'), 'installed later by another program');
  removeLinks(
    links.map((link) => link.at),
    '/tree',
  );
  removeEmptyDirectories(directories);
  t.deepEqual(readdirSync(at('bin')).toSorted(), ['mps', 'runon']);
  t.false(existsSync(at('share/bash-completion')));
  t.deepEqual(readdirSync(at('share/man')), ['other.1']);
});
