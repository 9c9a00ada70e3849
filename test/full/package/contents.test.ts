// What plumpos.deb contains, as lintian, man, zsh and fish see it.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import test from 'ava';
import { execa } from 'execa';
import { openTools } from '#builder/host/open-tools.ts';
import { VERSION } from '#runtime/common/base/version.ts';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { folderWith } from '../../helpers/common/folder-with.ts';
import { DEB } from '../../helpers/tools/head-package.ts';

/** Enters an overlay on the tools, with the package unpacked. The arguments are a directory, the tools and the package. */
const ENTER = `set -e
mount -t tmpfs none "$1" && cd "$1" && mkdir upper work root
mount -t overlay -o "lowerdir=$2,upperdir=upper,workdir=work" overlay root
mkdir -p root/dev root/proc root/tmp
mount --rbind /dev root/dev && mount -t proc proc root/proc
cp "$3" root/plumpos.deb && dpkg-deb -x "$3" root
exec chroot root /usr/bin/env -i PATH=/usr/bin:/bin HOME=/tmp LANG=C.UTF-8 TERM=dumb bash -c "$4"`;

async function withPackage(t: Parameters<typeof folderWith>[0], script: string) {
  const { root } = await openTools('packaging', { env: process.env, notice: () => {} });
  const args = ['-m', '-p', '-f', '--kill-child', 'sh', '-c', ENTER, 'sh', folderWith(t, []), root, DEB, script];
  return await execa('unshare', args, { reject: false, all: true });
}

test.serial('lintian reports no error', async (t) => {
  const { all } = await withPackage(
    t,
    'ln -s debian /etc/dpkg/origins/default; lintian --allow-root --show-overrides /plumpos.deb',
  );
  t.is(all.match(/^E: .*/gm), null);
  t.regex(all, /^O: plumpos: embedded-library/m, 'it has read the package');
  t.notRegex(all, /skipping check/);
});

test.serial('apt sees the package as an upgrade from every build of the previous release', async (t) => {
  const { stdout: version } = await execa('dpkg-deb', ['--field', DEB, 'Version']);
  t.true(version.startsWith(`${VERSION.replace('-', '~')}+`), version);
  await t.notThrowsAsync(execa('dpkg', ['--compare-versions', version, 'gt', '7.0.0~alpha.1+ffffffff']));
});

test.serial('the package has every file and link of the tarball, and adds only the completion', async (t) => {
  const cwd = folderWith(t, []);
  await execa('tar', ['-x'], { cwd, input: zstdDecompressSync(readFileSync(path.join(finalFolder, 'head.tar.zst'))) });
  await execa('dpkg-deb', ['-x', DEB, '.'], { cwd });
  const options = { cwd, reject: false, lines: true, env: { LC_ALL: 'C' } } as const;
  const { stdout } = await execa('diff', ['-rq', '--no-dereference', 'plumpos', 'usr/lib/plumpos'], options);
  t.deepEqual(stdout, ['Only in usr/lib/plumpos: share']);
});

test.serial('the package has the manual page, and not the key', async (t) => {
  const code = readFileSync(path.resolve(import.meta.dirname, '../../../cluster.key'), 'utf8').trim();
  const search = `dpkg-deb -R /plumpos.deb /tmp/all; grep -rlF '${code}' /tmp/all; echo "search $?"`;
  const { stdout } = await withPackage(
    t,
    `${search}; zcat /usr/share/man/man1/plumpos.1.gz | groff -man -Tascii -P-cbou`,
  );
  t.regex(stdout, /^search 1\n[^]*plumpos wake/);
});

test.serial('fish completes commands, options and values, and otherwise file names', async (t) => {
  const lines = [
    'plumpos reb',
    'plumpos off --f',
    'plumpos key s',
    'plumpos all --needs=i5',
    'plumpos join --key /plump',
  ];
  const script = lines.map((line) => `fish -c 'echo (complete -C "${line}")'`).join('; ');
  t.deepEqual((await withPackage(t, script)).stdout.split('\n'), [
    'reboot',
    '--force',
    'seal show',
    '--needs=i586',
    '/plumpos.deb',
  ]);
});

/** Types each argument and a TAB into an interactive zsh, and prints the line that results. */
const TYPE_INTO_ZSH = `zmodload zsh/zpty
zpty shell zsh -f -i
zpty -w shell 'autoload compinit; compinit -u; show() { print -r -- $BUFFER >>/tmp/lines; BUFFER=; }; zle -N show; bindkey ^T show; print REA""DY'
zpty -r shell output '*READY*'
for line; do zpty -n -w shell "$line"$'\\t\\x14'; done
zpty -w shell exit
zpty -r shell >/dev/null
cat /tmp/lines`;

test.serial('zsh completes the same', async (t) => {
  const lines = "'plumpos reb' 'plumpos off --f' 'plumpos all --needs=i5' 'plumpos join --key /plump'";
  const { stdout } = await withPackage(
    t,
    `cat >/tmp/type <<'END'\n${TYPE_INTO_ZSH}\nEND\ntimeout 120 zsh /tmp/type ${lines}`,
  );
  t.deepEqual(
    stdout.split('\n').map((line) => line.trim()),
    ['plumpos reboot', 'plumpos off --force', 'plumpos all --needs=i586', 'plumpos join --key /plumpos.deb'],
  );
});
