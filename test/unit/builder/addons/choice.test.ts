// Tests which packages and files `plumpos package add` takes.
import test from 'ava';
import { alternativeLinks } from '#builder/addons/alternatives.ts';
import { runtimeDependencies } from '#builder/addons/dependency-walk.ts';
import { type PackageRole, placeOf } from '#builder/addons/file-choice.ts';

test('dependencies are followed through alternatives and virtual packages, but not into installer tools', (t) => {
  const pkg = (name: string, depends = '', provides = '') => ({ name, depends, provides });
  const available = [
    pkg('tool', 'absent | liba (>= 1), python3:any, awk, adduser (>= 3), debconf | debconf-2.0'),
    pkg('liba', 'tool, libtinfo6'),
    pkg('mawk', '', 'awk (= 1)'),
    pkg('adduser', 'perl'),
    ...['python3', 'libtinfo6', 'ncurses-base', 'debconf', 'perl'].map((name) => pkg(name)),
  ];
  t.deepEqual(runtimeDependencies(['tool'], available), [
    'liba',
    'libtinfo6',
    'mawk',
    'ncurses-base',
    'python3',
    'tool',
  ]);
});

test('the base system keeps its files, and documentation other than licences is left out', (t) => {
  const base = new Map([
    ['usr/bin/less', 'link'],
    ['var/run', 'link'],
    ['etc/passwd', 'file'],
  ] as const);
  const place = (path: string, role: PackageRole = 'named') =>
    placeOf({ path, kind: 'file', mode: 0o755, uid: 0, gid: 0, mtime: 0, size: 1 }, role, base);
  for (const kept of ['usr/bin/htop', 'usr/share/doc/htop/copyright', 'usr/share/manifests/a']) t.is(place(kept), kept);
  for (const left of ['etc/passwd', 'var/run/x', 'run/x', 'usr/share/doc/htop/README', 'usr/share/man/man1/htop.1'])
    t.is(place(left), undefined, left);
  for (const program of ['usr/bin/less', 'usr/sbin/less']) {
    t.is(place(program), 'usr/local/bin/less');
    t.is(place(program, 'dependency'), undefined);
  }
  t.truthy(place('usr/lib/x86_64-linux-gnu/libnss_dns.so.2', 'image'));
  t.is(place('usr/lib/x86_64-linux-gnu/gconv/BIG5.so', 'image'), undefined);
});

test('the links of update-alternatives are read from an install script, unless they use variables', (t) => {
  const script = [
    '  update-alternatives --quiet --install /usr/sbin/d d /usr/sbin/d-wlm 50 \\',
    '    --slave /bin/step step /bin/step-wlm',
    'update-alternatives --install /usr/bin/$i $i /usr/bin/vim.tiny 10',
    'update-alternatives --install /usr/bin/cc cc /usr/bin/gcc-$version 10',
    '# update-alternatives --install /usr/bin/old old /usr/bin/older 10',
  ].join('\n');
  t.deepEqual(Object.fromEntries(alternativeLinks(script)), {
    'usr/sbin/d': 'usr/sbin/d-wlm',
    'usr/bin/step': 'usr/bin/step-wlm',
  });
});
