// Inspects small kernels in the layouts that people use, with real tar and real depmod.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { openTools } from '#builder/host/open-tools.ts';
import { findKernels, type KernelSource } from '#builder/plan/kernel-sources.ts';
import { chooseModules } from '#builder/plan/module-choice.ts';
import { hashKernelSource } from '#builder/steps/kernel/kernel-part.ts';
import { chosenModules } from '#builder/steps/kernel/pack-modules.ts';
import { inspectKernel, type PreparedKernel } from '#builder/steps/kernel/prepare-kernels.ts';
import type { PlumpError } from '#runtime/common/base/errors.ts';
import { folderWith } from '../../../../helpers/common/folder-with.ts';
import { bzImage, kernelModule, withConfig } from '../../../../helpers/builder/kernel-bytes.ts';

const tools = await openTools('image', { env: process.env, notice: () => {} });
const RELEASE = '6.1.0-56-amd64';
const BUILT_IN = `BLK_DEV_INITRD RD_GZIP DEVTMPFS PROC_FS SYSFS TMPFS BINFMT_ELF BINFMT_SCRIPT SQUASHFS_ZSTD OVERLAY_FS
  BLK_DEV_LOOP VIRTIO_BLK ISO9660_FS NET INET UNIX PACKET`.split(/\s+/);
/** This kernel boots only if its squashfs module is found. */
const CONFIG = `CONFIG_SQUASHFS=m\n${BUILT_IN.map((option) => `CONFIG_${option}=y\n`).join('')}`;
const SQUASHFS = 'kernel/fs/squashfs/squashfs.ko';

/** Runs a script next to `k/bzImage`, `k/config` and `t/`, whose module directory is `$M`. Returns that directory. */
function prepare(t: ExecutionContext, script: string, image = bzImage()): string {
  const cwd = folderWith(t, ['k/config']);
  const modules = `t/lib/modules/${RELEASE}`;
  mkdirSync(path.join(cwd, modules, 'kernel/fs/squashfs'), { recursive: true });
  writeFileSync(path.join(cwd, modules, SQUASHFS), kernelModule(`${RELEASE} SMP`));
  writeFileSync(path.join(cwd, 'k/bzImage'), image);
  writeFileSync(path.join(cwd, 'k/config'), CONFIG);
  execFileSync('sh', ['-ec', `R=${RELEASE} M=${modules}; KO=$M/${SQUASHFS}\n${script}`], { cwd });
  return cwd;
}

function source(cwd: string, kernel = 'k'): KernelSource {
  return findKernels([kernel.replace('$R', RELEASE)], cwd)[0] as KernelSource;
}

async function inspect(cwd: string, kernel?: string): Promise<PreparedKernel> {
  return await inspectKernel(tools, source(cwd, kernel), path.join(cwd, 'scratch'));
}

function errors({ findings }: PreparedKernel): string[] {
  return findings.flatMap(({ level, missing }) => (level === 'error' ? missing : []));
}

/** Packs the kernel as Debian splits it. `deb PART` makes a package of the directory PART. */
const SPLIT = `deb() {
    mkdir -p $1/DEBIAN; chmod 755 $1/DEBIAN
    printf 'Package: x\\nVersion: 1\\nArchitecture: amd64\\nMaintainer: x\\nDescription: x\\n' >$1/DEBIAN/control
    dpkg-deb --root-owner-group -Zgzip -b $1 linux-$1-$R\\_1_amd64.deb
  }
  D=usr/lib/modules/$R L=base/usr/share/doc/linux-base-$R
  mkdir -p binary/$D base/$D $L modules
  mv k/bzImage binary/$D/vmlinuz; mv k/config base/$D; echo GPL >$L/copyright; mv t modules/usr
  for part in image binary base modules; do deb $part; done`;
const splitPackage = (part: string) => `linux-${part}-${RELEASE}_1_amd64.deb`;

const LAYOUTS: readonly (readonly [title: string, script: string, kernel?: string])[] = [
  ['modules.tar.gz', 'tar -C t -czf k/modules.tar.gz .'],
  ['an uncompressed modules.tgz', 'tar -C t -cf k/modules.tgz lib'],
  ['an archive of any name that starts at the release', 'tar -C t/lib/modules -cf k/drivers.tar $R'],
  ['an archive with a leading directory', 'tar -cf k/modules-$R.tar t'],
  ['an archive that was packed inside the release', 'tar -C $M -czf k/modules.tgz .'],
  ['an archive with several releases', 'cp -r $M t/lib/modules/5.10.0; tar -C t -czf k/modules.tgz .'],
  ['an archive from a Mac', 'echo x >$M/kernel/._a.ko; tar -C t -czf k/modules.tgz .'],
  ['unpacked modules of several releases', 'cp -r $M t/lib/modules/5.10.0; ln -s / $M/build; mv t/lib k'],
  ['unpacked gzip modules below usr/', 'gzip $KO; mv t k/usr'],
  ['a modules/ directory', 'mv $M k/modules'],
  ['a file named lib', 'touch k/lib k/boot; mv $M k'],
  ['vmlinuz-X in a directory', 'mv k/bzImage k/vmlinuz-x; mv k/config k/config-x; mv t/lib k'],
  ['vmlinuz-X in boot/', 'mv k/bzImage k/vmlinuz-$R; mv k/config k/config-$R; mv k t/boot', 't/boot/vmlinuz-$R'],
  ['vmlinuz among its modules', 'mv k/bzImage $M/vmlinuz; mv k/config $M', 't/lib/modules/$R/vmlinuz'],
  ['split packages, named by the one with the image', SPLIT, splitPackage('binary')],
  ['split packages, named by the one that depends on them', SPLIT, splitPackage('image')],
  ['a configuration with CRLF', "sed -i 's/$/\\r/' k/config; mv t/lib k"],
  ['config.gz', 'gzip k/config; mv t/lib k'],
];

for (const [title, script, kernel] of LAYOUTS)
  test.serial(`a kernel is read completely with ${title}`, async (t) => {
    const found = await inspect(prepare(t, script), kernel);
    t.deepEqual([...(found.modules?.index.paths.values() ?? [])], [SQUASHFS]);
    t.is(found.config?.get('SQUASHFS'), 'm');
    t.deepEqual(errors(found), []);
  });

test.serial('a kernel that cannot mount the root file system has an error', async (t) => {
  const missing = async (script: string, image?: Buffer) => errors(await inspect(prepare(t, script, image)));
  t.deepEqual(await missing(''), ['CONFIG_SQUASHFS']);
  t.deepEqual(await missing('rm k/config', bzImage({ kernel: withConfig(CONFIG) })), ['CONFIG_SQUASHFS']);
  t.deepEqual(await missing('rm k/config', bzImage({ kernel: Buffer.from('overlay\0') })), ['CONFIG_SQUASHFS']);
  t.deepEqual(await missing('rm k/config', bzImage({ kernel: Buffer.from('overlay\0squashfs\0') })), []);
  t.deepEqual(await missing('mv t/lib k; sed -i /RD_GZIP/d k/config'), ['CONFIG_RD_GZIP']);
  t.deepEqual(await missing('mv t/lib k; sed -i s/SCRIPT=y/SCRIPT=m/ k/config'), ['CONFIG_BINFMT_SCRIPT']);
  t.regex((await inspect(prepare(t, ''))).findings[0]?.text ?? '', /configured as modules, but not found: squashfs$/);
  const onlyXz = prepare(t, 'mv t/lib k; sed -i s/SQUASHFS_ZSTD/SQUASHFS_XZ/ k/config');
  t.regex((await inspect(onlyXz)).findings[0]?.text ?? '', /--compress xz would work .*CONFIG_SQUASHFS_ZSTD/);
  t.deepEqual(errors(await inspectKernel(tools, source(onlyXz), path.join(onlyXz, 'xz'), 'xz')), []);
});

test.serial('an ambiguous or mismatched kernel directory is rejected with the cause', async (t) => {
  const cases = {
    'mv $M t/lib/modules/5.10.0; mv t/lib k': /the kernel is 6\.1\.0-56-amd64, its modules are for 5\.10\.0$/,
    'tar -cf k/modules-a.tar t; tar -cf k/modules-b.tar t': /modules-a\.tar and .*modules-b\.tar both contain/,
    'tar -cf modules.tar k; mv modules.tar k': /modules\.tar contains no modules/,
    'cp k/bzImage k/vmlinuz-a; mv k/bzImage k/vmlinuz-b': /several kernels: vmlinuz-a, vmlinuz-b/,
    'echo hello >k/config': /config is not a kernel configuration/,
  };
  for (const [script, message] of Object.entries(cases))
    await t.throwsAsync(inspect(prepare(t, script)), { code: 'PLUMP_KERNEL', message }, script);
});

test.serial('a split kernel has its licence, and each of its packages counts', async (t) => {
  const cwd = prepare(t, SPLIT);
  const kernel = source(cwd, splitPackage('binary'));
  t.is(readFileSync((await inspect(cwd, kernel.path)).licence?.file ?? '', 'utf8'), 'GPL\n');
  const key = await hashKernelSource(kernel);
  writeFileSync(path.join(cwd, splitPackage('modules')), 'changed');
  t.not(await hashKernelSource(kernel), key);
  rmSync(path.join(cwd, splitPackage('modules')));
  await t.throwsAsync(inspect(cwd, kernel.path), { message: /missing beside it: linux-modules-6\S+deb$/ });
  rmSync(kernel.path);
  const error = await t.throwsAsync<PlumpError>(inspect(cwd, splitPackage('image')), { message: /contains no kernel/ });
  t.regex(error.hint ?? '', /linux-binary-RELEASE/);
});

test.serial('a kernel without soft-dirty bits lacks only the pre-copy', async (t) => {
  const { findings } = await inspect(prepare(t, 'mv t/lib k'));
  const features = findings.filter(({ missing }) => missing.includes('CONFIG_MEM_SOFT_DIRTY'));
  t.like(features, [{ feature: 'pre-copy', missing: ['CONFIG_MEM_SOFT_DIRTY'] }]);
  t.is(features.length, 1);
});

test.serial('updates/ overrides extra/, which overrides kernel/, and out-of-tree modules reach the node', async (t) => {
  const cwd = prepare(
    t,
    `mkdir -p $M/updates/dkms $M/extra $M/kernel/net
    for f in updates/dkms/squashfs extra/squashfs extra/a-b kernel/net/a_b extra/own extra/loop kernel/net/unused; do
      { cat $KO; echo $f; } >$M/$f.ko
    done
    tar -C t -czf k/modules.tgz .`,
  );
  const kernel = await inspect(cwd);
  const lists = { medium: ['kernel/net/a_b.ko'], node: [], never: [] };
  const { initrd, node } = chooseModules(kernel.modules?.index ?? t.fail(), lists, false);
  t.deepEqual([...initrd].toSorted(), ['a_b', 'loop', 'squashfs']);
  const files = (await chosenModules(tools, kernel, node, path.join(cwd, 'node'))).filter((file) =>
    file.path.endsWith('.ko'),
  );
  t.deepEqual(
    files.map((file) => /(updates|extra|kernel)\/.*(?=\n$)/.exec(readFileSync(file.source, 'latin1'))?.[0]),
    ['extra/a-b', 'extra/loop', 'extra/own', 'updates/dkms/squashfs'],
  );
});

test.serial('modules.builtin with CRLF line ends is understood', async (t) => {
  const cwd = prepare(t, "printf 'kernel/fs/overlayfs/overlay.ko\\r\\n' >$M/modules.builtin; mv t/lib k");
  await inspect(cwd);
  t.is(
    readFileSync(path.join(cwd, 'scratch/lib/modules', RELEASE, 'modules.builtin'), 'utf8'),
    'kernel/fs/overlayfs/overlay.ko\n',
  );
});

test.serial('the cache key changes with every file that belongs to the kernel', async (t) => {
  const cwd = prepare(t, 'mv t/lib k; mv k/bzImage k/vmlinuz-x; mv k/config k/config-x');
  const keys = new Set([await hashKernelSource(source(cwd, 'k/vmlinuz-x'))]);
  for (const file of ['config-x', `lib/modules/${RELEASE}/${SQUASHFS}`, 'modules.tar.xz']) {
    writeFileSync(path.join(cwd, 'k', file), 'changed');
    keys.add(await hashKernelSource(source(cwd, 'k/vmlinuz-x')));
  }
  t.is(keys.size, 4);
});

test('the 32-bit image takes a 32-bit kernel, warns if it needs a 686, and refuses a 64-bit one', async (t) => {
  const inspect32 = (cwd: string) =>
    inspectKernel(tools, findKernels(['k'], cwd, 'i586')[0] as KernelSource, path.join(cwd, 'scratch'));
  const kernel = await inspect32(prepare(t, 'echo CONFIG_X86_CMOV=y >>k/config', bzImage({ is64: false })));
  const warnings = kernel.findings.map(({ feature, text }) => `${feature}: ${text}`).join('\n');
  t.regex(warnings, /^CPU: it does not start on a Pentium.*CONFIG_X86_CMOV/m);
  t.notRegex(warnings, /moving jobs|pre-copy|Secure Boot/);
  await t.throwsAsync(inspect32(prepare(t, ':')), { code: 'PLUMP_KERNEL', message: /is a 64-bit kernel/ });
});
