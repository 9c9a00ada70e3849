// Finds the kernels of an image, recognises the form of each, and gives them their boot menu names.
import { accessSync, constants, existsSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { shellWord } from '#runtime/common/base/shell-word.ts';
import type { Arch } from './arch.ts';
import { findImage } from './kernel-files.ts';

/** The forms in which a kernel can be given. docs/reference/image.md describes them. */
export type KernelForm = 'stock' | 'folder' | 'deb' | 'tree' | 'bare';

/** Where one kernel of the image comes from. */
export interface KernelSource {
  readonly form: KernelForm;
  /** An absolute path. It is empty for the stock kernel, which apt downloads. */
  readonly path: string;
  /** The name in the menu and on the medium. If it is absent, it is derived from the release. */
  readonly name?: string;
  /** Set if the kernel is meant for the 32-bit image. */
  readonly arch?: 'i586';
}

/** The directories whose subdirectories are kernels, in menu order. */
const DROP_INS = ['kernels', 'rootdisk/kernels'];
const NAME = /^[A-Za-z0-9]{1,8}(\.[A-Za-z0-9]{1,3})?$/;

/**
 * Returns the kernels in menu order: those of `--kernel`, then the drop-ins below `cwd`. If there are none, it returns
 * the distribution's stock kernel. The first kernel is the default entry. Drop-ins belong to the 64-bit image.
 * @throws PlumpError PLUMP_KERNEL for a missing or unreadable kernel, or an invalid or duplicate name.
 */
export function findKernels(specs: readonly string[], cwd: string, arch: Arch = 'amd64'): KernelSource[] {
  const given = [...specs.map((spec) => fromOption(spec, cwd)), ...(arch === 'amd64' ? dropIns(cwd) : [])];
  const kernels = given.filter((kernel, i) => given.findIndex((other) => other.path === kernel.path) === i);
  rejectDuplicateNames(kernels);
  for (const { form, path: file } of kernels) checkReadable(form === 'folder' ? (findImage(file) ?? file) : file);
  const all: KernelSource[] = kernels.length === 0 ? [{ form: 'stock', path: '' }] : kernels;
  return arch === 'amd64' ? all : all.map((kernel) => ({ ...kernel, arch }));
}

function fromOption(spec: string, cwd: string): KernelSource {
  const isPath = existsSync(path.resolve(cwd, spec));
  const [, name, rest] = isPath ? [] : (/^([^/=]+)=(.+)$/.exec(spec) ?? []);
  const file = path.resolve(cwd, rest ?? spec);
  if (!existsSync(file))
    throw new PlumpError('PLUMP_KERNEL', `--kernel ${spec}: ${file} does not exist`, {
      hint: 'it takes a directory with a kernel and its modules, a kernel .deb, a build tree or a kernel image',
    });
  const form = formOf(file);
  if (name !== undefined) return { form, path: file, name: checkKernelName(name, file) };
  return { form, path: file, ...(form === 'folder' && nameOfDirectory(file)) };
}

/** Ubuntu and Mint let only root read an installed kernel. A copy would be cut off from its modules and configuration. */
function checkReadable(file: string): void {
  try {
    accessSync(file, constants.R_OK);
  } catch (cause) {
    const hint = `make it readable: sudo chmod a+r ${shellWord(file)}`;
    throw new PlumpError('PLUMP_KERNEL', `you may not read the kernel ${file}`, { hint, cause });
  }
}

/** A directory whose name does not fit the menu is named after its release. */
function nameOfDirectory(directory: string): Pick<KernelSource, 'name'> {
  const name = path.basename(directory);
  return NAME.test(name) ? { name } : {};
}

function formOf(file: string): KernelForm {
  if (!statSync(file).isDirectory()) return file.endsWith('.deb') ? 'deb' : 'bare';
  if (isFile(path.join(file, 'arch/x86/boot/bzImage')) && !isFile(path.join(file, 'bzImage'))) return 'tree';
  if (findImage(file) !== undefined) return 'folder';
  const unbuilt = existsSync(path.join(file, 'Kbuild'));
  throw new PlumpError('PLUMP_KERNEL', `${file} has no bzImage or vmlinuz`, {
    hint: unbuilt ? "it looks like a kernel source tree: run 'make bzImage modules' there first" : DIRECTORY_HINT,
  });
}

const DIRECTORY_HINT =
  'a kernel directory contains bzImage or vmlinuz, and its modules as an archive or in lib/modules/';

function dropIns(cwd: string): KernelSource[] {
  return DROP_INS.flatMap((directory) => {
    const root = path.join(cwd, directory);
    if (!existsSync(root)) return [];
    return readdirSync(root, { withFileTypes: true })
      .filter((entry) => !entry.name.startsWith('.') && isDirectory(path.join(root, entry.name)))
      .map((entry) => path.join(root, entry.name))
      .toSorted()
      .map((file) => ({ form: formOf(file), path: file, ...nameOfDirectory(file) }));
  });
}

/** @throws PlumpError PLUMP_KERNEL for a dangling symbolic link. */
function isDirectory(file: string): boolean {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats !== undefined) return stats.isDirectory();
  throw new PlumpError('PLUMP_KERNEL', `${file} is a dangling symbolic link`, { hint: 'fix or remove it' });
}

function isFile(file: string): boolean {
  return statSync(file, { throwIfNoEntry: false })?.isFile() === true;
}

/** Accepts DOS 8.3 names of letters and digits, which users can type in ISOLINUX and every file system can store. */
export function checkKernelName(name: string, where: string): string {
  if (NAME.test(name)) return name;
  throw new PlumpError('PLUMP_KERNEL', `'${name}' cannot be the name of a kernel (${where})`, {
    hint: 'up to 8 letters or digits, then at most one dot with up to 3 more; or name it: --kernel NAME=PATH',
  });
}

/** Names must differ in more than case, because ISO 9660 and FAT ignore case. */
function rejectDuplicateNames(kernels: readonly KernelSource[]): void {
  const seen = new Map<string, KernelSource>();
  for (const kernel of kernels) {
    if (kernel.name === undefined) continue;
    const other = seen.get(kernel.name.toLowerCase());
    if (other)
      throw new PlumpError('PLUMP_KERNEL', `two kernels are named ${kernel.name}: ${other.path} and ${kernel.path}`, {
        hint: 'rename one of them: --kernel NAME=PATH',
      });
    seen.set(kernel.name.toLowerCase(), kernel);
  }
}

/** Returns the names that an unnamed kernel must avoid: those of earlier kernels, and all that the user chose. */
export function namesTaken(kernels: readonly KernelSource[], before: readonly { readonly name: string }[]): string[] {
  return [...before, ...kernels].flatMap(({ name }) => name ?? []);
}

/** Derives a name from a release: 6.1.0-56-amd64 becomes linux61, and the next kernel of that series linux61.2. */
export function nameFromRelease(release: string, taken: readonly string[]): string {
  const [, major = '', minor = ''] = /^(\d+)\.(\d+)/.exec(release) ?? [];
  const base = `linux${major}${minor}`.slice(0, 8);
  const used = new Set(taken.map((name) => name.toLowerCase()));
  let name = base;
  for (let i = 2; used.has(name); i++) name = `${base}.${i}`;
  return name;
}
