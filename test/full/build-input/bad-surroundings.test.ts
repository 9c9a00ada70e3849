// Runs `plumpos build` with bad arguments, full disks, no network and Ctrl-C. It must fail cleanly each time.
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { refuses, Workplace } from '../../helpers/builder/workplace.ts';

test.serial('an unknown option, an invalid or missing value and an extra argument are usage errors', async (t) => {
  using place = new Workplace();
  const usage = (message: RegExp) => ({ status: 2, code: 'PLUMP_USAGE', message });
  await refuses(t, place, (at) => at.run('build', '--fast'), usage(/--fast/));
  await refuses(t, place, (at) => at.run('build', '--compress', 'lzma'), usage(/--compress takes one of zstd, xz/));
  await refuses(t, place, (at) => at.run('install', 'everything'), usage(/unexpected argument 'everything'/));
  await refuses(t, place, (at) => at.run('build', '--kernel'), usage(/--kernel/));
  await refuses(t, place, (at) => at.run('bild'), usage(/unknown command 'bild'/));
});

test.serial('a missing directory, an invalid configuration and an invalid key are rejected', async (t) => {
  using place = new Workplace(['media']);
  const bad = (code: string, message: RegExp) => ({ status: 78, code, message });
  await refuses(
    t,
    place,
    (at) => at.run('build', '--overlay', 'nowhere'),
    bad('PLUMP_INPUT', /no directory \S+nowhere/),
  );
  await refuses(
    t,
    place,
    (at) => at.run('build', '--packages', 'nowhere'),
    bad('PLUMP_INPUT', /no directory \S+nowhere/),
  );
  place.write('cluster.key', 'S3F0-A0BF-MY-SECRET\n');
  await refuses(t, place, (at) => at.run('build'), bad('PLUMP_KEY', /cluster\.key contains no valid join code/));
  t.notRegex((await place.run('build')).stderr, /S3F0/, 'not even an invalid key may be printed');
  rmSync(place.path('cluster.key'));
  place.write('plumpos.config.json', '{"build": {"compress": ');
  await refuses(t, place, (at) => at.run('build'), bad('PLUMP_CONFIG', /plumpos\.config\.json is not valid JSON/));
  place.write('plumpos.config.json', '{"build": {"compress": "lzma"}}');
  const usage = { status: 2, code: 'PLUMP_USAGE', message: /--compress takes one of/ };
  await refuses(t, place, (at) => at.run('build'), usage);
});

test.serial('a disk that is too small is reported before the build starts', async (t) => {
  using place = new Workplace();
  const small = 'mkdir small && mount -t tmpfs -o size=50m none small && exec "$@" --out small/final';
  const full = {
    status: 1,
    code: 'PLUMP_DISK',
    message: /not enough space for a build in \S+small\/final: \d+ MB free/,
  };
  await refuses(t, place, (at) => at.runIn('m', small, 'build'), full);
});

test.serial('an output or cache directory that is a file or read-only is rejected', async (t) => {
  using place = new Workplace();
  place.write('file', '');
  const input = { status: 78, code: 'PLUMP_INPUT', message: /\/file is a file, but the build needs a directory there/ };
  await refuses(t, place, (at) => at.run('build', '--out', 'file'), input);
  await refuses(t, place, (at) => at.start(['build'], { PLUMPOS_CACHE: at.path('file') }).ended, input);
  const locked = 'mkdir locked && mount -t tmpfs -o size=900m,ro none locked && exec "$@" --out locked/final';
  const denied = { status: 1, code: 'PLUMP_DENIED', message: /locked\/final cannot be written: read-only file system/ };
  await refuses(t, place, (at) => at.runIn('m', locked, 'build'), denied);
});

/** Puts a directory on a tmpfs with only MORE free inodes, runs the build, and reports anything that it left behind. */
const FEW_INODES_SCRIPT = `
  list() { find final; find final -type f -exec sha256sum {} +; }
  folder=FOLDER more=MORE
  cp -a $folder copy
  mount -t tmpfs -o nr_inodes=$(($(find $folder | wc -l) + more)) none $folder
  cp -a copy/. $folder; rm -r copy
  before=$(list) status=0
  "$@" || status=$?
  [ "$before" = "$(list)" ] || echo 'plumpos: final/ was touched' >&2
  ls -A .cache .cache/steps | grep -E '^[.](build|work|fetch)-' && echo 'plumpos: the cache has leftovers' >&2
  exit $status`;

/** The step that is missing from the cache, the directory that fills up, and its number of free inodes. */
const FULL = [
  ['while a kernel is unpacked', 'kernel', '.cache/steps', 20],
  ['while the root is packed', 'root', '.cache/steps', 1],
  ['while the media are written', 'media', '.cache/steps', 6],
  ['while the results are put in place', 'media', 'final', 4],
] as const;

for (const [when, missing, directory, freeInodes] of FULL) {
  test.serial(`the build fails cleanly if the disk fills up ${when}`, async (t) => {
    using place = new Workplace([missing]);
    const full = { status: 1, code: 'PLUMP_DISK', message: /disk is full|No space left/ };
    const script = FEW_INODES_SCRIPT.replace('FOLDER', directory).replace('MORE', String(freeInodes));
    await refuses(t, place, (at) => at.runIn('m', script, 'build'), full);
  });
}

test.serial('the build fails with a fetch error without a network and a cache', async (t) => {
  using place = new Workplace();
  rmSync(place.cache, { recursive: true });
  const unreachable = { status: 75, code: 'PLUMP_FETCH', message: /apt-get update failed[^]*check the network/ };
  const args = ['build', '--mirror', 'http://192.0.2.1/debian'];
  await refuses(t, place, (at) => at.runIn('n', 'exec "$@"', ...args), unreachable);
});

test.serial('the build names a wrong address of the archive, and does not blame the network for it', async (t) => {
  const empty = createServer((client) => client.resume().end('HTTP/1.0 404 Not Found\r\nContent-Length: 0\r\n\r\n'));
  t.teardown(() => empty.close());
  await once(empty.listen(0, '127.0.0.1'), 'listening');
  using place = new Workplace();
  const mirror = `http://127.0.0.1:${(empty.address() as AddressInfo).port}/debian`;
  const wrong = { status: 75, code: 'PLUMP_FETCH', message: /check the suite's name and the archive's address/ };
  await refuses(t, place, (at) => at.run('build', '--mirror', mirror), wrong);
});

test.serial('the build succeeds without a network if everything is cached', async (t) => {
  using place = new Workplace(['media']);
  const end = await place.runIn('n', 'exec "$@"', 'build');
  t.is(end.status, 0, end.stderr);
});

/** Waits briefly for a process group to exit, and returns whether it did. */
async function hasExited(group: number): Promise<boolean> {
  for (let tries = 0; tries < 100; tries++) {
    try {
      process.kill(group, 0);
    } catch {
      return true;
    }
    await wait(100);
  }
  return false;
}

/** Presses Ctrl-C shortly after the build has printed `after`, and checks that it stops cleanly. */
async function stops(t: ExecutionContext, place: Workplace, args: readonly string[], after: string): Promise<void> {
  const before = place.final();
  const build = place.start(['build', ...args]);
  await build.says(after);
  await wait(700);
  process.kill(build.group, 'SIGINT');
  const { status, stdout, stderr } = await build.ended;
  t.is(status, 130, stderr);
  t.is(stderr.split('\n').at(-2), 'plumpos: stopped', stderr);
  t.is(stdout, '');
  t.true(await hasExited(build.group), 'a program of the build still runs');
  t.deepEqual(place.final(), before, 'final/ was touched');
  t.deepEqual(place.leftovers(), []);
}

/** The slow steps that a user may interrupt: the step that is missing from the cache, and the title before it. */
const STOPS = [
  ['while a kernel is unpacked', 'kernel', 'Stripping Node.js'],
  ['while the root is packed', 'root', 'Merging add-ons and overlay'],
  ['while the media are written', 'media', 'Packing the root file system'],
] as const;

for (const [when, missing, after] of STOPS) {
  test.serial(`Ctrl-C stops the build cleanly ${when}`, async (t) => {
    using place = new Workplace([missing]);
    await stops(t, place, [], after);
  });
}

test.serial('Ctrl-C stops the build cleanly while apt waits for a server that never answers', async (t) => {
  const silent = createServer(() => {}).listen(0, '127.0.0.1');
  t.teardown(() => silent.close());
  await once(silent, 'listening');
  using place = new Workplace();
  const { port } = silent.address() as AddressInfo;
  await stops(t, place, ['--mirror', `http://127.0.0.1:${port}/debian`], 'fetching the Debian package lists');
});
