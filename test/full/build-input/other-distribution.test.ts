// Builds with the apt configuration of Ubuntu and Mint: their sources, and none of Debian's keys.
import { copyFileSync } from 'node:fs';
import test from 'ava';
import { debianKeyring } from '#builder/host/apt/debian-keyring.ts';
import { environmentSources } from '#builder/host/apt/debian-sources.ts';
import { Workplace } from '../../helpers/builder/workplace.ts';

const SOURCES = {
  'ubuntu.sources': `Types: deb
URIs: http://ubuntu.invalid/ubuntu/
Suites: noble noble-updates noble-backports noble-security
Components: main restricted universe multiverse
Signed-By: /usr/share/keyrings/ubuntu-archive-keyring.gpg
`,
  'official-package-repositories.list': `deb http://mint.invalid wilma main upstream import backport
deb http://ubuntu.invalid/ubuntu noble-security main restricted universe multiverse
`,
};
const AS_UBUNTU = `
  mount --bind sources /etc/apt/sources.list.d
  mount --bind keyrings /usr/share/keyrings
  mount -t tmpfs none /etc/apt/trusted.gpg.d
  for file in /etc/apt/sources.list /etc/apt/trusted.gpg; do [ ! -e $file ] || mount --bind /dev/null $file; done
  unset PLUMPOS_MIRROR PLUMPOS_KEYRING`;

const sources = environmentSources(process.env, 'trixie');
const archive = sources[0]?.uri ?? '';
const security = sources.at(-1)?.uri ?? '';

test.serial('on Ubuntu one message has all the steps, and the build works after them', async (t) => {
  t.timeout(900_000);
  using place = new Workplace();
  for (const [name, text] of Object.entries(SOURCES)) place.write(`sources/${name}`, text);
  place.write('keyrings/ubuntu-archive-keyring.gpg', '');
  const build = (profile = '') => place.runIn('m', `${AS_UBUNTU}\n${profile}\nexec "$@"`, 'build', '--out', 'image');
  const installKeys = /^ +sudo apt install debian-archive-keyring$/m;

  const first = await build();
  t.is(first.status, 78, first.stderr);
  t.regex(first.stderr, installKeys);
  const [line = ''] = /export PLUMPOS_MIRROR=.*/.exec(first.stderr) ?? [];
  const profile = line.replace('=MIRROR', `=${archive}`).replace('SECURITY', security);

  const withoutKeys = await build(profile);
  t.regex(withoutKeys.stderr, installKeys);
  t.notRegex(withoutKeys.stderr, /network/);

  copyFileSync(debianKeyring() ?? '', place.path('keyrings/debian-archive-keyring.gpg'));
  const last = await build(profile);
  t.is(last.status, 0, last.stderr);
  t.notRegex(last.stderr, /warning/);
});

test.serial('a mirror without a security archive still builds, with a warning', async (t) => {
  t.timeout(900_000);
  using place = new Workplace();
  // This URL does not end in /debian, so the builder cannot derive that of the security archive.
  const { status, stderr } = await place.run('build', '--out', 'image', '--mirror', `${archive}/.`);
  t.is(status, 0, stderr);
  t.regex(stderr, /warning: this image lacks Debian's security updates/);
});
