import test from 'ava';
import {
  dumpExternals,
  launchMounts,
  mountRecord,
  restoreExternals,
  restoreMounts,
} from '#runtime/jobs/host/core/job-mounts.ts';
import { guestPaths } from '#runtime/common/model/job/guest-paths.ts';
import { jobSpec } from '../../../../helpers/jobs/job-spec.ts';

const ref = { home: 'fd00::1', id: '0a1b2c3d', generation: 2 };
const paths = guestPaths(ref);
const mounts = [
  { path: '/', readOnly: false, noexec: false },
  { path: '/home', readOnly: false, noexec: false },
  { path: '/media/my disk', readOnly: true, noexec: true },
];
const volumes = mounts.map(({ path }, index) => ({ path, number: 2 * index, isFile: false }));
const files = { port: 30_000, token: 'secret', volumes };

test("home's file systems are volumes of homefs on other hosts and binds at home, always nosuid and nodev", (t) => {
  const away = launchMounts(jobSpec({ mounts, files }), paths, ref);
  const home = launchMounts(jobSpec({ mounts }), paths, ref);
  t.deepEqual(
    away
      .slice(0, 3)
      .map((mount) => `${mount.kind} ${mount.source.replace(/.*\/[0-9a-f]{32}/, 'CLIENT')} ${mount.target}`),
    ['homefs CLIENT/0 /', 'homefs CLIENT/2 /home', 'homefs CLIENT/4 /media/my disk'],
  );
  t.deepEqual(
    home.slice(0, 3).map((mount) => `${mount.kind} ${mount.source} ${mount.target}`),
    ['bind / /', 'bind /home /home', 'bind /media/my disk /media/my disk'],
  );
  for (const mount of [...away, ...home])
    if (!['mask', 'devpts'].includes(mount.kind)) {
      t.true(mount.flags.includes('nosuid'), mount.target);
      t.true(mount.flags.includes('nodev') || mount.target === '/dev', mount.target);
    }
});

test('a bind mount that shares a volume is made from its path in that volume, with its own flags', (t) => {
  const shared = { path: '/media/my disk', number: 2, isFile: false, inner: '/alice/data' };
  const spec = jobSpec({ mounts, files: { ...files, volumes: volumes.with(2, shared) } });
  for (const [, home, bind] of [launchMounts(spec, paths, ref), restoreMounts(spec, paths, ref)])
    t.like(bind, { source: `${home?.source}/alice/data`, flags: ['nosuid', 'nodev', 'ro', 'noexec'] });
});

test("a job that stays at home gets home's whole mount tree", (t) => {
  const result = launchMounts(jobSpec({ mounts, stays: true }), paths, ref);
  t.deepEqual(result[0], { kind: 'tree', source: '/', target: '/', flags: ['nosuid', 'nodev'] });
  t.deepEqual(
    result.slice(1, 5).map((mount) => `${mount.kind} ${mount.target}`),
    ['detach /proc', 'detach /sys', 'detach /dev', 'proc /proc'],
    "the job's private mounts follow",
  );
});

test('/proc/cmdline, which holds the join code, and kernel controls are masked or read-only', (t) => {
  const result = launchMounts(jobSpec({ mounts, files }), paths, ref);
  const masked = result.filter((mount) => mount.kind === 'mask').map((mount) => mount.target);
  for (const mount of ['/proc/cmdline', '/proc/kcore', '/proc/sysrq-trigger']) t.true(masked.includes(mount), mount);
  for (const target of ['/sys', '/proc/sys'])
    t.true(result.find((mount) => mount.target === target)?.flags.includes('ro'), target);
});

test('a mount that is not served is covered by an empty directory on every host, including home', (t) => {
  const secret = { path: '/home/alice/secret', readOnly: true, noexec: true, empty: true };
  const spec = jobSpec({ mounts: [...mounts, secret], files });
  const home = jobSpec({ mounts: [...mounts, secret] });
  for (const result of [launchMounts(spec, paths, ref), launchMounts(home, paths, ref)])
    t.is(result.find((mount) => mount.target === secret.path)?.kind, 'empty');
  t.like(restoreMounts(spec, paths, ref).at(-1), { kind: 'empty', target: '/m/3' });
});

test("the directory that stands for a mount comes from home's volume for those, and no path leads out of it", (t) => {
  const access = { ...files, volumes: [...files.volumes, { path: 'unserved', number: 7, isFile: false }] };
  const sourceOf = (path: string) => {
    const spec = jobSpec({ mounts: [...mounts, { path, readOnly: true, noexec: true, empty: true }], files: access });
    return launchMounts(spec, paths, ref).find(({ target }) => target === path)?.source;
  };
  t.regex(sourceOf('/mnt/nas') ?? '', /\/7\/mnt\/nas$/);
  t.is(sourceOf('/../../../../etc'), '');
});

test('a mount is encoded for the shim as one tab-separated record', (t) => {
  const [root] = launchMounts(jobSpec({ mounts }), paths, ref);
  t.is(root && mountRecord(root), 'bind\t/\t/\tnosuid,nodev\t');
  const odd = { kind: 'bind', source: 'a\tb', target: String.raw`c\t`, flags: ['ro'] } as const;
  t.is(mountRecord(odd), String.raw`bind	a\tb	c\\t	ro	`, 'tabs and backslashes in a name are escaped');
});

test("the dump and the restore use the same external mount keys, which point to the restore's mounts", (t) => {
  const spec = jobSpec({ mounts, files });
  const name = (mount: string) => /^mnt\[(.*)\]:(.*)$/.exec(mount)?.slice(1) ?? [];
  const dumped = dumpExternals(spec).map(name);
  const restored = restoreExternals(spec, paths).map(name);
  t.deepEqual(
    dumped.map(([, key]) => key),
    restored.map(([key]) => key),
  );
  t.deepEqual(
    dumped.map(([path]) => path),
    ['/dev', '/home', '/media/my disk'],
  );
  const targets = restoreMounts(spec, paths, ref).map((mount) => `${paths.folder}${mount.target}`);
  t.deepEqual(targets, [paths.root, ...restored.slice(1).map(([, at]) => at)]);
});

test('a mount that home has unmounted is left out, and the other mounts keep their keys', (t) => {
  const [root, home, disk] = mounts;
  const spec = jobSpec({ mounts: [root!, { ...home!, gone: true }, disk!], files });
  t.false(launchMounts(spec, paths, ref).some(({ target }) => target === '/home'));
  t.deepEqual(
    restoreMounts(spec, paths, ref).map(({ target }) => target),
    ['/root', '/m/2'],
  );
  t.deepEqual(dumpExternals(spec).slice(1), ['mnt[/media/my disk]:m2']);
  t.deepEqual(restoreExternals(spec, paths).slice(1), [`mnt[m2]:${paths.mounts}/2`]);
});
