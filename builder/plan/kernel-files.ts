// Finds the image, the configuration and the modules of a kernel in the places where people usually keep them.
import { existsSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { TARBALL } from '#runtime/common/model/image/package-list.ts';

/** The files that belong to a kernel image. All paths are absolute. */
export interface KernelFiles {
  readonly config: string | undefined;
  /** Archives that may contain its modules. */
  readonly archives: readonly string[];
  /** The unpacked equivalent of `lib/modules/RELEASE`. */
  readonly moduleDirectory: string | undefined;
  /** The releases of unpacked modules that belong to other kernels. */
  readonly otherReleases: readonly string[];
}

const IMAGE_NAME = /^(?:bzImage|vmlinuz)(-.+)?$/;
const MODULE_PARENTS = ['lib/modules', 'usr/lib/modules', 'modules/lib/modules', 'modules', '.'];

/**
 * Returns the kernel image in a directory or in its `boot/`, or undefined if there is none.
 * @throws PlumpError PLUMP_KERNEL if there are several and none has the plain name `bzImage` or `vmlinuz`.
 */
export function findImage(directory: string): string | undefined {
  const images = [directory, path.join(directory, 'boot')].flatMap((parent) => filesIn(parent, IMAGE_NAME));
  const plain = images.find((image) => !path.basename(image).includes('-'));
  if (plain !== undefined || images.length < 2) return plain ?? images[0];
  const names = images.map((image) => path.relative(directory, image)).join(', ');
  throw new PlumpError('PLUMP_KERNEL', `${directory} contains several kernels: ${names}`, {
    hint: `choose one: --kernel ${images[0]}`,
  });
}

/**
 * Finds the files of the kernel `image`.
 * @param directory the kernel directory that the user named. If the user named the image itself, this is undefined and
 *   only files whose names tie them to the image are taken, because its directory may contain anything.
 */
export function findKernelFiles(image: string, release: string, directory: string | undefined): KernelFiles {
  const beside = path.dirname(image);
  const suffix = IMAGE_NAME.exec(path.basename(image))?.[1];
  const ownsDirectory = directory !== undefined || /^(bzImage|vmlinuz)$/.test(path.basename(image));
  const roots = [...new Set([beside, path.basename(beside) === 'boot' ? (directory ?? path.dirname(beside)) : beside])];
  const configNames = [`config${suffix ?? `-${release}`}`, `config-${release}`];
  if (ownsDirectory) configNames.splice(suffix === undefined ? 0 : 2, 0, 'config', '.config', 'config.gz');
  const parents = roots.flatMap((root) => MODULE_PARENTS.map((parent) => path.join(root, parent)));
  const moduleDirectories = parents.map((parent) => path.join(parent, release));
  // Arch Linux and Fedora keep the image inside lib/modules/RELEASE.
  if (path.basename(beside) === release) moduleDirectories.push(beside);
  if (directory !== undefined && isDirectory(path.join(directory, 'modules/kernel')))
    moduleDirectories.push(path.join(directory, 'modules'));
  const releases = directory === undefined ? [] : parents.flatMap((parent) => releasesIn(parent));
  return {
    config: roots.flatMap((root) => configNames.map((name) => path.join(root, name))).find(isFile),
    archives: findArchives(directory ?? beside, directory !== undefined),
    moduleDirectory: moduleDirectories.find(isDirectory),
    otherReleases: releases.filter((other) => other !== release),
  };
}

/** `modules.tgz` wins over other archives with "modules" in their name, and those win over all other archives. */
function findArchives(directory: string, anyName: boolean): string[] {
  const standard = filesIn(directory, /^modules\.tgz$/);
  if (standard.length > 0) return standard;
  const archives = filesIn(directory, TARBALL);
  const named = archives.filter((file) => /modules/i.test(path.basename(file)));
  return named.length > 0 || !anyName ? named : archives;
}

function releasesIn(parent: string): string[] {
  return namesIn(parent).filter((name) => /^\d+\.\d+/.test(name) && isDirectory(path.join(parent, name)));
}

function filesIn(directory: string, pattern: RegExp): string[] {
  return namesIn(directory)
    .filter((name) => pattern.test(name) && !name.startsWith('._'))
    .map((name) => path.join(directory, name))
    .filter(isFile);
}

function namesIn(directory: string): string[] {
  return isDirectory(directory) ? readdirSync(directory).toSorted() : [];
}

function isDirectory(file: string): boolean {
  return existsSync(file) && statSync(file).isDirectory();
}

function isFile(file: string): boolean {
  return existsSync(file) && statSync(file).isFile();
}
