import test from 'ava';
import {
  dumpExternals,
  launchMounts,
  mountRecord,
  restoreExternals,
  restoreMounts,
} from '#runtime/host/core/job-mounts.ts';
import { guestPaths } from '#runtime/model/guest-paths.ts';
import { jobSpec } from '../../../helpers/job-spec.ts';

const paths = guestPaths({ id: '0a1b2c3d', generation: 2 });
const addresses = { home: 'fd00::1', self: 'fd00::2' };
const nfs = { port: 20_001, root: '/3', identifier: 'secret' };
const mounts = [
  { path: '/', readOnly: false, noexec: false },
  { path: '/home', readOnly: false, noexec: false },
  { path: '/media/my disk', readOnly: true, noexec: true },
];

test("home's file systems are NFS mounts on other hosts and binds at home, always nosuid and nodev", (t) => {
  const away = launchMounts(jobSpec({ mounts, nfs }), paths, addresses);
  const home = launchMounts(jobSpec({ mounts }), paths, addresses);
  t.deepEqual(
    away.slice(0, 3).map((mount) => `${mount.kind} ${mount.source.replace(/-[0-9a-f]{32}$/, '-NAME')} ${mount.target}`),
    ['nfs4 [fd00::1]:/3 /', 'nfs4 [fd00::1]:/3-NAME /home', 'nfs4 [fd00::1]:/3-NAME /media/my disk'],
  );
  t.is(new Set(away.slice(0, 3).map((mount) => mount.source)).size, 3);
  t.regex(away[0]?.data ?? '', /^port=20001,.*hard.*addr=fd00::1,clientaddr=fd00::2$/);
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

test("a job that stays at home gets home's whole mount tree", (t) => {
  const result = launchMounts(jobSpec({ mounts, stays: true }), paths, addresses);
  t.deepEqual(result[0], { kind: 'tree', source: '/', target: '/', flags: ['nosuid', 'nodev'] });
  t.deepEqual(
    result.slice(1, 5).map((mount) => `${mount.kind} ${mount.target}`),
    ['detach /proc', 'detach /sys', 'detach /dev', 'proc /proc'],
    "the job's private mounts follow",
  );
});

test('/proc/cmdline, which holds the join code, and kernel controls are masked or read-only', (t) => {
  const result = launchMounts(jobSpec({ mounts, nfs }), paths, addresses);
  const masked = result.filter((mount) => mount.kind === 'mask').map((mount) => mount.target);
  for (const mount of ['/proc/cmdline', '/proc/kcore', '/proc/sysrq-trigger']) t.true(masked.includes(mount), mount);
  for (const target of ['/sys', '/proc/sys'])
    t.true(result.find((mount) => mount.target === target)?.flags.includes('ro'), target);
});

test('a mount that cannot be exported is covered by an empty directory on every host, including home', (t) => {
  const secret = { path: '/home/alice/secret', readOnly: true, noexec: true, empty: true };
  const spec = jobSpec({ mounts: [...mounts, secret], nfs });
  const home = jobSpec({ mounts: [...mounts, secret] });
  for (const result of [launchMounts(spec, paths, addresses), launchMounts(home, paths, addresses)])
    t.is(result.find((mount) => mount.target === secret.path)?.kind, 'empty');
  t.like(restoreMounts(spec, nfs, addresses).at(-1), { kind: 'empty', target: '/m/3' });
});

test('a mount is encoded for the shim as one tab-separated record', (t) => {
  const [root] = launchMounts(jobSpec({ mounts }), paths, addresses);
  t.is(root && mountRecord(root), 'bind\t/\t/\tnosuid,nodev\t');
  const odd = { kind: 'bind', source: 'a\tb', target: String.raw`c\t`, flags: ['ro'] } as const;
  t.is(mountRecord(odd), String.raw`bind	a\tb	c\\t	ro	`, 'tabs and backslashes in a name are escaped');
});

test("the dump and the restore use the same external mount keys, which point to the restore's mounts", (t) => {
  const spec = jobSpec({ mounts, nfs });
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
  const targets = restoreMounts(spec, nfs, addresses).map((mount) => `${paths.folder}${mount.target}`);
  t.deepEqual(targets, [paths.root, ...restored.slice(1).map(([, at]) => at)]);
});

test('a mount that home has unmounted is left out, and the other mounts keep their keys', (t) => {
  const [root, home, disk] = mounts;
  const spec = jobSpec({ mounts: [root!, { ...home!, gone: true }, disk!], nfs });
  t.false(launchMounts(spec, paths, addresses).some(({ target }) => target === '/home'));
  t.deepEqual(
    restoreMounts(spec, nfs, addresses).map(({ target }) => target),
    ['/root', '/m/2'],
  );
  t.deepEqual(dumpExternals(spec).slice(1), ['mnt[/media/my disk]:m2']);
  t.deepEqual(restoreExternals(spec, paths).slice(1), [`mnt[m2]:${paths.mounts}/2`]);
});
