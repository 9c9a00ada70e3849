// `npm install -g` from a tarball and from a git URL gives a command that builds an ISO.
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import test from 'ava';
import { execa } from 'execa';
import { cacheFolder } from '#builder/cache/cache-folder.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const work = mkdtempSync(path.join(tmpdir(), 'plumpos-install-'));
const cache = path.join(work, 'cache');

/** Root ignores file modes, so it gives up that capability before it runs a read-only copy. */
const OBEY_MODES =
  process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-dac_override', '--inh-caps=-dac_override'] : [];

function directory(name: string): string {
  mkdirSync(path.join(work, name));
  return path.join(work, name);
}

/** Installs the package under its own prefix, makes that read-only, and returns a way to run it in an empty directory. */
async function install(name: string, source: string) {
  const [prefix, cwd] = [directory(`${name}-prefix`), directory(`${name}-empty`)];
  await execa('npm', ['install', '--global', '--prefix', prefix, '--prefer-offline', '--no-audit', source], { cwd });
  await execa('chmod', ['-R', 'a-w', prefix]);
  const plumpos = (...args: string[]) => {
    const [file = '', ...rest] = [...OBEY_MODES, path.join(prefix, 'bin/plumpos'), ...args];
    return execa(file, rest, { cwd, env: { PLUMPOS_CACHE: cache }, reject: false });
  };
  return { plumpos, cwd };
}

/** The volume descriptor of ISO 9660 is in sector 16. */
function isIso(file: string): boolean {
  return readFileSync(file).toString('latin1', 0x8001, 0x8006) === 'CD001';
}

// The downloads are shared with the user's cache. The results of build steps are not, so every step really runs.
test.before(() => {
  const shared = cacheFolder(process.env);
  mkdirSync(cache);
  for (const name of existsSync(shared) ? readdirSync(shared) : [])
    if (!/^(steps$|build\.log$|\.)/.test(name)) symlinkSync(path.join(shared, name), path.join(cache, name));
});

test.after.always(async () => {
  await execa('chmod', ['-R', 'u+w', work]);
  rmSync(work, { recursive: true });
});

test.serial('a read-only install from an npm pack tarball builds an ISO in an empty directory', async (t) => {
  const packed = directory('packed');
  await execa('npm', ['pack', '--pack-destination', packed], { cwd: root });
  const tarball = path.join(packed, readdirSync(packed)[0] ?? '');
  t.notRegex((await execa('tar', ['-tzf', tarball])).stdout, /cluster\.key|^package\/(final|kernels|packages)\//m);

  const { plumpos, cwd } = await install('tarball', tarball);
  const build = await plumpos('build');
  t.is(build.exitCode, 0, build.stderr);
  t.true(isIso(path.join(cwd, 'final/plumpos.iso')));
  t.is((await plumpos('key', 'show')).exitCode, 0, 'the member commands run, too');
  t.regex((await plumpos('--help')).stdout, /\bbuild\b[\s\S]*\bjoin\b/);
  const tests = await plumpos('test');
  t.is(tests.exitCode, 78);
  t.regex(tests.stderr, /needs a clone of the repository/);
});

test.serial('an unpacked head tree loads no library of the installed release that it is to upgrade', async (t) => {
  const cwd = directory('head');
  const archive = readFileSync(path.join(work, 'tarball-empty/final/head.tar.zst'));
  await execa('tar', ['-x'], { cwd, input: zstdDecompressSync(archive) });
  const { stderr } = await execa(path.join(cwd, 'plumpos/bin/plumpos'), ['join', '--help'], {
    cwd,
    env: { LD_DEBUG: 'libs' },
  });
  t.regex(stderr, /trying file=\S*\/head\/plumpos\/lib\/libc\.so\.6/);
  t.notRegex(stderr, /trying file=\/usr\/lib\/plumpos\//);
});

test.serial('a read-only install from a git+file URL builds an ISO in an empty directory', async (t) => {
  // The test commits the working tree to a new repository, so it needs no history and covers uncommitted changes.
  const repository = directory('repository');
  for (const name of readdirSync(root))
    if (!['.git', 'node_modules', 'final', 'kernels', 'packages', 'cluster.key'].includes(name))
      cpSync(path.join(root, name), path.join(repository, name), { recursive: true });
  const git = (...args: string[]) =>
    execa('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args], { cwd: repository });
  await git('init');
  await git('add', '--all');
  await git('commit', '--no-gpg-sign', '--message', 'Test');

  const { plumpos, cwd } = await install('git', `git+file://${repository}`);
  const build = await plumpos('build');
  t.is(build.exitCode, 0, build.stderr);
  t.true(isIso(path.join(cwd, 'final/plumpos.iso')));
});
