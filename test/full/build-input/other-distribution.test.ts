// Builds with the apt configuration of Ubuntu and Mint: their sources, and none of Debian's keys.
import test from 'ava';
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

test.serial("on Ubuntu a mirror is enough, without Debian's keyring", async (t) => {
  t.timeout(900_000);
  using place = new Workplace();
  for (const [name, text] of Object.entries(SOURCES)) place.write(`sources/${name}`, text);
  place.write('keyrings/ubuntu-archive-keyring.gpg', '');
  const args = ['build', '--out', 'image', '--mirror', `${archive},${security}`];
  const { status, stderr } = await place.runIn('m', `${AS_UBUNTU}\nexec "$@"`, ...args);
  t.is(status, 0, stderr);
  t.notRegex(stderr, /warning/);
});

test.serial('a mirror without a security archive still builds, with a warning', async (t) => {
  t.timeout(900_000);
  using place = new Workplace();
  // This URL does not end in /debian, so the builder cannot derive that of the security archive.
  const { status, stderr } = await place.run('build', '--out', 'image', '--mirror', `${archive}/.`);
  t.is(status, 0, stderr);
  t.regex(stderr, /warning: this image lacks Debian's security updates/);
});
