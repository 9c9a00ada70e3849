// Turns one kernel source into a cached vmlinuz, modules.squashfs and set of initrd modules.
import { createHash } from 'node:crypto';
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { existsSync, globSync, statSync } from 'node:fs';
import path from 'node:path';
import type { ManifestFile } from '#runtime/common/model/manifest.ts';
import type { KernelFinding } from '#runtime/common/model/kernel-needs.ts';
import { hashFile } from '../../cache/hash-files.ts';
import type { StepInputs } from '../../cache/step-cache.ts';
import { SQUASHFS_RECIPE } from '../../host/squashfs.ts';
import { kernelDebs } from '../../plan/kernel-debs.ts';
import { checkKernelName, nameFromRelease, type KernelSource } from '../../plan/kernel-sources.ts';
import { chooseModules, decodeModuleLists, type ModuleLists } from '../../plan/module-choice.ts';
import { type BuildContext, type KernelPart, made, stepName } from '../build-context.ts';
import { locateKernel } from './collect-kernel.ts';
import { createMediaContext } from '../media/create-media-context.ts';
import { chosenModules, type ModuleFile, squashModules } from './pack-modules.ts';
import { prepareKernel } from './prepare-kernels.ts';
import { listModuleFiles } from './unpack-kernel.ts';

/** The file in a step's result that lists what the step installs on a node, for the manifest. */
export const FILE_LIST = 'files.json';

interface KernelMetadata {
  readonly release: string;
  readonly config: readonly (readonly [string, string])[] | undefined;
  readonly findings: readonly KernelFinding[];
  readonly initrdModules: readonly string[];
}

/** Unpacks, checks and packs one kernel, or takes it from the cache. @throws PlumpError PLUMP_KERNEL */
export async function makeKernelPart(
  context: BuildContext,
  source: KernelSource,
  taken: readonly string[],
): Promise<KernelPart> {
  const { plan, cache } = context;
  const lists = path.join(plan.root, 'rootfs/modules.json');
  const inputs: StepInputs = {
    source: await hashKernelSource(source),
    lists: await hashFile(lists),
    compress: plan.options.compress,
    allModules: plan.options['all-modules'],
    wifi: plan.options.wifi !== undefined,
    epoch: plan.list.epoch,
    squashfs: SQUASHFS_RECIPE[plan.options.compress],
    recipe: 10,
  };
  const made = await cache.result(stepName(context, 'kernel'), inputs, (folder) =>
    writeKernelPart(context, source, lists, folder),
  );
  const metadata = JSON.parse(await readFile(path.join(made.folder, 'facts.json'), 'utf8')) as KernelMetadata;
  const name = source.name ?? checkKernelName(nameFromRelease(metadata.release, taken), source.path);
  return {
    name,
    release: metadata.release,
    form: source.form,
    source: source.path,
    identity: path.basename(made.folder),
    image: path.join(made.folder, 'vmlinuz'),
    modules: path.join(made.folder, 'modules.squashfs'),
    initrdModules: metadata.initrdModules.map((file) => ({
      path: file,
      source: path.join(made.folder, 'initrd', file),
    })),
    config: metadata.config && new Map(metadata.config),
    findings: metadata.findings,
    why: made.why,
  };
}

async function writeKernelPart(
  context: BuildContext,
  source: KernelSource,
  lists: string,
  folder: string,
): Promise<void> {
  const tools = made(context, 'tools');
  const scratch = path.join(folder, '.scratch');
  const { plan } = context;
  const kernel = await prepareKernel(tools, source, path.join(scratch, 'kernel'), plan.options.compress);
  const choice =
    kernel.modules &&
    chooseModules(
      kernel.modules.index,
      forWifi(forArch(decodeModuleLists(await readFile(lists, 'utf8'), lists), source), plan.options.wifi),
      plan.options['all-modules'],
    );
  const none: ReadonlySet<string> = new Set();
  const nodeFiles = await chosenModules(tools, kernel, choice?.node ?? none, path.join(scratch, 'node'));
  const initrdFiles = await chosenModules(tools, kernel, choice?.initrd ?? none, path.join(folder, 'initrd'));
  const media = createMediaContext(context, folder);
  if (kernel.licence) {
    const { of, file } = kernel.licence;
    nodeFiles.push({ path: `share/licenses/${of}/copyright`, source: file });
  }
  await squashModules(media, nodeFiles, kernel.release, path.join(folder, 'modules.squashfs'));
  await mkdir(folder, { recursive: true });
  await cp(kernel.image, path.join(folder, 'vmlinuz'));
  const metadata: KernelMetadata = {
    release: kernel.release,
    config: kernel.config && [...kernel.config],
    findings: kernel.findings,
    initrdModules: initrdFiles.map((file) => file.path),
  };
  await writeFile(path.join(folder, 'facts.json'), JSON.stringify(metadata));
  await writeFile(path.join(folder, FILE_LIST), JSON.stringify(await Promise.all(nodeFiles.map(manifestEntry))));
  await rm(scratch, { recursive: true });
}

function forWifi(lists: ModuleLists, ssid: string | undefined): ModuleLists {
  return ssid === undefined ? lists : { ...lists, node: [...lists.node, ...(lists.wifi ?? [])] };
}

/** The oldest PCs have IDE ports that only pata_legacy drives. The initrd loads it if it finds no medium otherwise. */
function forArch(lists: ModuleLists, { arch }: KernelSource): ModuleLists {
  return arch === 'i586' ? { ...lists, never: lists.never.filter((name) => !name.includes('pata_legacy')) } : lists;
}

async function manifestEntry({ path: file, source }: ModuleFile): Promise<Omit<ManifestFile, 'from'>> {
  return { path: `/usr/${file}`, sha256: await hashFile(source), bytes: statSync(source).size };
}

/** Hashes the files that a kernel is made from. Unpacked modules are many, so names, sizes and times stand for them. */
export async function hashKernelSource(source: KernelSource): Promise<string> {
  const { form, path: from } = source;
  // The stock kernel has the same key as its .deb given by path.
  if (form === 'deb' || form === 'stock')
    return `deb ${(await Promise.all(kernelDebs(from).map((deb) => hashFile(deb)))).join(' ')}`;
  const sum = createHash('sha256').update(`${form}\n`);
  const addContents = async (files: readonly (string | undefined)[]) => {
    for (const file of files)
      if (file !== undefined && existsSync(file)) sum.update(`${path.basename(file)} ${await hashFile(file)}\n`);
  };
  const addMetadata = (directory: string, files: readonly string[]) => {
    for (const file of files) {
      const { size, mtimeMs } = statSync(path.join(directory, file));
      sum.update(`${file} ${size} ${mtimeMs}\n`);
    }
  };
  if (form === 'tree') {
    await addContents(['arch/x86/boot/bzImage', '.config', 'modules.order'].map((file) => path.join(from, file)));
    addMetadata(from, globSync('**/*.ko', { cwd: from }).toSorted());
  } else {
    const { image, files } = locateKernel(source);
    await addContents([image, files.config, ...files.archives]);
    if (files.moduleDirectory !== undefined) addMetadata(files.moduleDirectory, listModuleFiles(files.moduleDirectory));
  }
  return sum.digest('hex');
}
