// Tests how kernels are found, ordered and named.
import { execFileSync } from 'node:child_process';
import { chmodSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { findKernels, nameFromRelease, namesTaken } from '#builder/plan/kernel-sources.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

test('the stock kernel is used if the user gives none', (t) => {
  const cwd = folderWith(t, ['kernels/README.md']);
  t.deepEqual(findKernels([], cwd), [{ form: 'stock', path: '' }]);
});

test('all four forms are recognised, and --kernel values come before drop-ins', (t) => {
  const files = [
    'mine/bzImage',
    'x.deb',
    'src/arch/x86/boot/bzImage',
    'vmlinuz-6.1',
    'kernels/K1/bzImage',
    'rootdisk/kernels/OLD.1/bzImage',
  ];
  const cwd = folderWith(t, files);
  const found = findKernels(['mine', 'x.deb', 'BIG=src', 'vmlinuz-6.1'], cwd);
  t.deepEqual(
    found.map((kernel) => [kernel.form, path.relative(cwd, kernel.path), kernel.name]),
    [
      ['folder', 'mine', 'mine'],
      ['deb', 'x.deb', undefined],
      ['tree', 'src', 'BIG'],
      ['bare', 'vmlinuz-6.1', undefined],
      ['folder', 'kernels/K1', 'K1'],
      ['folder', 'rootdisk/kernels/OLD.1', 'OLD.1'],
    ],
  );
});

test('a drop-in that --kernel also names appears once and is the default', (t) => {
  const cwd = folderWith(t, ['kernels/a/bzImage', 'kernels/b/bzImage']);
  t.deepEqual(
    findKernels(['kernels/b'], cwd).map((kernel) => kernel.name),
    ['b', 'a'],
  );
});

const findIn = (t: Parameters<typeof folderWith>[0], files: readonly string[], ...specs: string[]) => {
  const cwd = folderWith(t, files);
  return () => findKernels(specs, cwd);
};

test('an invalid kernel path, directory or name is rejected', (t) => {
  const kernel = { code: 'PLUMP_KERNEL' };
  t.throws(findIn(t, [], 'nowhere'), { ...kernel, message: /nowhere does not exist/ });
  t.throws(findIn(t, ['mine/modules.tgz'], 'mine'), { ...kernel, message: /has no bzImage/ });
  t.throws(findIn(t, ['kernels/empty/config']), { ...kernel, message: /kernels\/empty has no bzImage/ });
  t.throws(findIn(t, ['mine/bzImage'], 'a.b.c=mine'), { ...kernel, message: /'a.b.c' cannot be the name/ });
  t.throws(findIn(t, ['one/bzImage', 'kernels/ONE/bzImage'], 'one'), { ...kernel, message: /two kernels are named/ });
  t.notThrows(findIn(t, ['my-kernel/bzImage'], 'mine=my-kernel'));
});

test('a kernel that only root may read is named, with the cure', (t) => {
  const cwd = folderWith(t, ['vmlinuz-6.8']);
  chmodSync(cwd, 0o755);
  chmodSync(path.join(cwd, 'vmlinuz-6.8'), 0);
  const script = `import { findKernels } from '#builder/plan/kernel-sources.ts';
    if (process.getuid() === 0) process.setuid(65534);
    try { findKernels(['vmlinuz-6.8'], process.argv[1]) } catch ({ message, hint }) { console.log(message, hint) }`;
  const said = execFileSync(process.execPath, ['--input-type=module', '-e', script, cwd], { encoding: 'utf8' });
  t.is(said, `you may not read the kernel ${cwd}/vmlinuz-6.8 make it readable: sudo chmod a+r ${cwd}/vmlinuz-6.8\n`);
});

test('a directory may have any name, and one that does not fit the menu leaves its kernel unnamed', (t) => {
  const namesOf = (find: ReturnType<typeof findIn>) => find().map(({ name }) => name);
  for (const directory of ['my-kernel', 'linux-6.12', 'a.b.c', 'my kernel', 'a=b'])
    t.deepEqual(namesOf(findIn(t, [`${directory}/bzImage`], directory)), [undefined], directory);
  t.deepEqual(namesOf(findIn(t, ['kernels/muchtoolong/bzImage'])), [undefined]);
  t.deepEqual(namesOf(findIn(t, ['mine/bzImage'], 'mine')), ['mine']);
});

test('an unnamed kernel gets a short name from its release', (t) => {
  t.is(nameFromRelease('6.1.0-56-amd64', []), 'linux61');
  t.is(nameFromRelease('6.12.9', ['LINUX612']), 'linux612.2');
  t.is(nameFromRelease('6.12.9', ['linux612', 'linux612.2']), 'linux612.3');
});

test('an unnamed kernel never gets the name of a later drop-in', (t) => {
  const cwd = folderWith(t, ['x.deb', 'kernels/linux61/bzImage']);
  const kernels = findKernels(['x.deb'], cwd);
  t.is(nameFromRelease('6.1.0-56-amd64', namesTaken(kernels, [])), 'linux61.2');
  t.is(nameFromRelease('6.1.0-56-amd64', namesTaken(kernels, [{ name: 'linux61.2' }])), 'linux61.3');
});

test('a dangling link among the kernels and a bzImage that is a directory are reported', (t) => {
  const cwd = folderWith(t, ['kernels/a/bzImage', 'odd/bzImage/x']);
  t.throws(() => findKernels(['odd'], cwd), { code: 'PLUMP_KERNEL', message: /odd has no bzImage/ });
  symlinkSync('nowhere', path.join(cwd, 'kernels/b'));
  t.throws(() => findKernels([], cwd), { code: 'PLUMP_KERNEL', message: /kernels\/b is a dangling symbolic link/ });
});
