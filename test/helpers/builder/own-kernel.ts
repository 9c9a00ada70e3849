// Provides a non-default kernel for tests of `--kernel`, as a package, a kernel directory or a build tree.

import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { openApt, openTools } from '#builder/host/open-tools.ts';
import { run } from '#builder/host/exec.ts';

/** Debian's cloud kernel, which is small and has everything that a node needs. */
export interface OwnKernel {
  readonly deb: string;
  readonly release: string;
  /** The unpacked package: boot/vmlinuz-RELEASE, boot/config-RELEASE and lib/modules/RELEASE. */
  readonly unpacked: string;
}

/** Returns the cached .deb of the kernel that a Debian metapackage depends on. */
export async function kernelDeb(name: 'linux-image-amd64' | 'linux-image-cloud-amd64'): Promise<string> {
  const apt = await openApt({ env: process.env, notice: () => {} });
  const image = (await apt.closure([name])).filter((deb) => /^linux-image-\d/.test(deb.name));
  return (await apt.fetch(image))[0] ?? '';
}

/** Half of the modules. No image uses them, and packing them repeatedly is slow. */
const UNUSED = [
  'drivers/{md,infiniband,target,comedi,hid}',
  'fs/{xfs,smb,btrfs,ocfs2,gfs2,f2fs,ceph,jfs,ubifs}',
  'net/sched',
];

/** Downloads the cloud kernel and unpacks it in a subdirectory. */
export async function ownKernel(directory: string): Promise<OwnKernel> {
  const deb = await kernelDeb('linux-image-cloud-amd64');
  const unpacked = mkdtempSync(path.join(directory, 'kernel-'));
  await run('dpkg-deb', ['-x', deb, unpacked]);
  // Debian 13 keeps the modules below usr/ and compresses them. The tests edit them, so they need plain files.
  if (existsSync(path.join(unpacked, 'usr/lib/modules')))
    renameSync(path.join(unpacked, 'usr/lib'), path.join(unpacked, 'lib'));
  const release = readdirSync(path.join(unpacked, 'lib/modules'))[0] ?? '';
  for (const directory of globSync(UNUSED, { cwd: path.join(unpacked, 'lib/modules', release, 'kernel') }))
    rmSync(path.join(unpacked, 'lib/modules', release, 'kernel', directory), { recursive: true });
  const compressed = globSync('lib/modules/**/*.ko.xz', { cwd: unpacked });
  const tools = await openTools('image', { env: process.env, notice: () => {} });
  if (compressed.length > 0) await tools.run('xz', ['-d', '--', ...compressed], { cwd: unpacked });
  return { deb, release, unpacked };
}

/** Modifies the modules before they are packed. */
export type Spoil = (modules: string) => void;

/** Writes a kernel directory in the PlumpOS form: bzImage, modules.tgz and config. */
export async function writeKernelFolder(kernel: OwnKernel, directory: string, spoil: Spoil = () => {}): Promise<void> {
  mkdirSync(directory, { recursive: true });
  copyFileSync(path.join(kernel.unpacked, 'boot', `vmlinuz-${kernel.release}`), path.join(directory, 'bzImage'));
  copyFileSync(path.join(kernel.unpacked, 'boot', `config-${kernel.release}`), path.join(directory, 'config'));
  const work = mkdtempSync(`${directory}-`);
  await run('cp', ['-a', path.join(kernel.unpacked, 'lib'), work]);
  spoil(path.join(work, 'lib/modules'));
  await run('tar', ['-C', work, '-I', 'gzip -1', '-cf', path.join(work, 'modules.tgz'), 'lib']);
  renameSync(path.join(work, 'modules.tgz'), path.join(directory, 'modules.tgz'));
}

/** Writes the parts of a tree after `make bzImage modules` that the builder reads. */
export function writeBuildTree(kernel: OwnKernel, tree: string): void {
  const modules = path.join(kernel.unpacked, 'lib/modules', kernel.release);
  const put = (from: string, to: string) => {
    mkdirSync(path.dirname(path.join(tree, to)), { recursive: true });
    copyFileSync(from, path.join(tree, to));
  };
  put(path.join(kernel.unpacked, 'boot', `vmlinuz-${kernel.release}`), 'arch/x86/boot/bzImage');
  put(path.join(kernel.unpacked, 'boot', `config-${kernel.release}`), '.config');
  for (const name of ['modules.builtin', 'modules.builtin.modinfo']) put(path.join(modules, name), name);
  const files = globSync('kernel/**/*.ko', { cwd: modules }).map((file) => file.slice('kernel/'.length));
  for (const file of files) put(path.join(modules, 'kernel', file), file);
  writeFileSync(path.join(tree, 'modules.order'), files.map((file) => `${file.replace(/\.ko$/, '.o')}\n`).join(''));
  mkdirSync(path.join(tree, 'include/config'), { recursive: true });
  writeFileSync(path.join(tree, 'include/config/kernel.release'), `${kernel.release}\n`);
}
