// Builds and boots the ISO as an ordinary user with an empty cache, on a Linux without apt, dpkg and Debian's keys.
import { copyFileSync, existsSync, globSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { hashFile } from '#builder/cache/hash-files.ts';
import { BareRoot } from '../../helpers/builder/bare-root.ts';
import { standInForMirror, withChangedByte } from '../../helpers/builder/snapshot-stand-in.ts';
import { Workplace } from '../../helpers/builder/workplace.ts';

const standIn = await standInForMirror();
const mirror = standIn.mirrorAt(new Date());
const pc = new BareRoot();
const build = () => pc.run(`./plumpos build --mirror ${mirror}`);

test.before(() => pc.install());
test.afterEach.always(() => {
  standIn.tamper = (_file, content) => content;
});
test.after.always(() => {
  standIn[Symbol.dispose]();
  pc[Symbol.dispose]();
});

/** Builds while the mirror changes the matching files. */
async function buildTampered(name: RegExp, after: string): Promise<{ status: number | undefined; output: string }> {
  standIn.tamper = (file, content) => (name.test(file) ? withChangedByte(content, after) : content);
  return await build();
}

test.serial('the machine has no apt, dpkg, keyring, compiler or libatomic, and its user is not root', async (t) => {
  const { output } = await pc.run('id -u; node --version; command -v apt-get dpkg-deb gpgv xz cc git');
  t.regex(output, /^1000\nv18\.[\d.]+$/);
  t.deepEqual(globSync(['usr/share/keyrings/*', '{usr/,}lib/*/libatomic*', 'etc/apt'], { cwd: pc.root }), []);
});

test.serial('a changed index is refused before Node.js gets its library', async (t) => {
  const { status, output } = await buildTampered(/InRelease$/, 'Version: ');
  t.is(status, 75, output);
  t.regex(output, /InRelease has no valid signature/);
  t.deepEqual(globSync('node_modules/.lib/*', { cwd: pc.clone }), []);
});

test.serial('a changed apt is refused before it is unpacked', async (t) => {
  const { status, output } = await buildTampered(/\/apt_[^/]*\.deb$/, 'data.tar');
  t.is(status, 75, output);
  t.regex(output, /apt_\S+\.deb does not match the signed index/);
  t.deepEqual(globSync('home/user/.cache/plumpos/trees/*', { cwd: pc.root }), []);
});

test.serial('the fetched apt refuses a changed package', async (t) => {
  const { status, output } = await buildTampered(/\/busybox-static_[^/]*\.deb$/, 'data.tar');
  t.is(status, 75, output);
  t.regex(output, /busybox-static[^]*does not match its signed index/);
  t.false(existsSync(path.join(pc.clone, 'final/plumpos.iso')));
});

test.serial('the build from a dated snapshot gives the same ISO as on Debian', async (t) => {
  t.timeout(900_000);
  const { status, output } = await build();
  t.is(status, 0, output);
  t.notRegex(output, /warning/);
  using debian = new Workplace();
  copyFileSync(path.join(pc.clone, 'cluster.key'), debian.path('cluster.key'));
  const own = await debian.run('build', '--out', 'image', '--mirror', mirror);
  t.is(own.status, 0, own.stderr);
  t.is(await hashFile(path.join(pc.clone, 'final/plumpos.iso')), await hashFile(debian.path('image/plumpos.iso')));
});

test.serial('the ISO boots there, and package add works', async (t) => {
  t.timeout(900_000);
  const { status, output } = await pc.run(
    `export PLUMPOS_MIRROR=${mirror}; ./plumpos boot --until joined && ./plumpos package add htop`,
  );
  t.is(status, 0, output);
  t.regex(output, /joined[^]*added packages\/htop/);
});
