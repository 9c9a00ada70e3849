// Prepares Debian's stock kernel for the lab's head and DHCP server.

import { readdirSync } from 'node:fs';
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { moduleClosure, type ModuleIndex, readModuleIndex } from '../formats/modules-files.ts';
import { withCurrentPackages } from '../host/apt/moving-archive.ts';
import { readText } from '../host/depmod.ts';
import { chooseModules } from '../plan/module-choice.ts';
import { chosenModules, type ModuleFile } from '../steps/kernel/pack-modules.ts';
import { prepareKernel } from '../steps/kernel/prepare-kernels.ts';
import { type LabSupplies, resolveOnce } from './supplies.ts';

/** The distribution's kernel, with only the modules that a virtual PC can use. */
export interface LabKernel {
  readonly vmlinuz: string;
  readonly release: string;
  /** The directory that contains lib/modules/RELEASE. */
  readonly root: string;
  readonly index: ModuleIndex;
  /** A cache key that changes whenever any input does. */
  readonly identity: string;
}

/** Leaves out graphics, sound, wireless and legacy hardware, which reduces the modules from 400 MB to 60 MB. */
const PATTERNS = [
  'kernel/arch/',
  'kernel/block/',
  'kernel/crypto/',
  'kernel/fs/',
  'kernel/lib/',
  'kernel/net/',
  'kernel/drivers/ata/',
  'kernel/drivers/block/',
  'kernel/drivers/char/',
  'kernel/drivers/input/evdev.ko',
  'kernel/drivers/acpi/',
  'kernel/drivers/cdrom/',
  'kernel/drivers/firmware/',
  'kernel/drivers/net/*.ko',
  'kernel/drivers/net/wireguard/',
  'kernel/drivers/net/ethernet/intel/e1000/',
  'kernel/drivers/net/ethernet/realtek/',
  'kernel/drivers/scsi/s*_mod.ko',
  'kernel/drivers/virtio/',
];
const NEVER = ['kernel/fs/ocfs2/', 'kernel/fs/xfs/', 'kernel/fs/gfs2/', 'kernel/net/mac80211/'];

/** The stock kernel of the suite, from the cache or fetched. */
export function labKernel(supplies: LabSupplies): Promise<LabKernel> {
  return withCurrentPackages(() => unpackLabKernel(supplies));
}

async function unpackLabKernel(supplies: LabSupplies): Promise<LabKernel> {
  const deb = (await resolveOnce(supplies, ['linux-image-amd64'])).find((candidate) =>
    /^linux-image-\d/.test(candidate.name),
  );
  if (deb === undefined) throw new PlumpError('PLUMP_FETCH', 'the Debian archive has no kernel package');
  const inputs = { deb: deb.hash, patterns: PATTERNS, never: NEVER, recipe: 1 };
  const { folder: directory } = await supplies.cache.result('lab-kernel', inputs, async (out) => {
    const [file = ''] = await supplies.apt.fetch([deb]);
    const scratch = path.join(out, '.scratch');
    const kernel = await prepareKernel(supplies.image, { form: 'deb', path: file }, scratch);
    const choice = chooseModules(kernel.modules?.index ?? NONE, { medium: [], node: PATTERNS, never: NEVER }, false);
    await chosenModules(supplies.image, kernel, choice.node, out);
    await copyFile(kernel.image, path.join(out, 'vmlinuz'));
    await writeFile(path.join(out, 'release'), kernel.release);
    await rm(scratch, { recursive: true });
  });
  const release = await readFile(path.join(directory, 'release'), 'utf8');
  const read = (name: string) => readText(path.join(directory, 'lib/modules', release, name));
  const index = readModuleIndex({
    dep: read('modules.dep'),
    softdep: read('modules.softdep'),
    builtin: read('modules.builtin'),
  });
  return {
    vmlinuz: path.join(directory, 'vmlinuz'),
    release,
    root: directory,
    index,
    identity: path.basename(directory),
  };
}

const NONE: ModuleIndex = { paths: new Map(), needs: new Map(), soft: new Map(), builtin: new Set() };

/** Returns the files for an initrd: the named modules, their dependencies and the text indexes that busybox reads. */
export function modulesFor(kernel: LabKernel, names: readonly string[]): ModuleFile[] {
  const chosen = [...moduleClosure(kernel.index, names)].map((name) => kernel.index.paths.get(name) ?? '');
  return moduleFiles(kernel, [...chosen, 'modules.dep', 'modules.alias', 'modules.softdep', 'modules.builtin']);
}

/** Returns all modules and all indexes. Unlike busybox, kmod reads only the binary indexes. */
export function allModules(kernel: LabKernel): ModuleFile[] {
  const indexes = readdirSync(path.join(kernel.root, 'lib/modules', kernel.release)).filter((name) =>
    name.startsWith('modules.'),
  );
  return moduleFiles(kernel, [...kernel.index.paths.values(), ...indexes.toSorted()]);
}

function moduleFiles(kernel: LabKernel, files: readonly string[]): ModuleFile[] {
  const base = path.join('lib/modules', kernel.release);
  return files.map((file) => ({ path: path.join(base, file), source: path.join(kernel.root, base, file) }));
}
