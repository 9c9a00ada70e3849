// The build step that produces the ISO, the network boot files and the manifest from the finished parts.
import { hash } from 'node:crypto';
import { statSync } from 'node:fs';
import { chmod, copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { VERSION } from '#runtime/common/base/version.ts';
import { decodeJoinCode } from '#runtime/common/model/join-code.ts';
import type { ImageConfig } from '#runtime/common/model/member/node-config.ts';
import { withRoomForKey } from '#runtime/common/model/image/keyed-iso.ts';
import { hashFolder } from '../../cache/hash-files.ts';
import { readOrCreateKey } from '../../host/cluster-key.ts';
import { noSecurityWarning } from '../../host/apt/debian-sources.ts';
import { run } from '../../host/exec.ts';
import { passwordHash } from '../../host/password-hash.ts';
import { HEAD_OUTPUTS, OUTPUTS } from '../../plan/arch.ts';
import { makeBootMenu } from '../../plan/boot-menu.ts';
import { minimumRam } from '../../plan/minimum-ram.ts';
import { sealedConfig } from '../../plan/wifi-network.ts';
import type { StepReport } from '../../progress/build-progress.ts';
import { type BuildContext, made, stepName } from '../build-context.ts';
import { describeContents } from '../records/describe-contents.ts';
import { findBusybox } from '../find-busybox.ts';
import { allPackages } from '../records/manifest-packages.ts';
import { makeInitrd } from './make-initrd.ts';
import { makeIso, type MediumKernel, type MediumParts } from './make-iso.ts';
import { makePxe } from './make-pxe.ts';
import { createMediaContext } from './create-media-context.ts';
import { writeRecords } from '../records/write-records.ts';

/** The hash of this step's inputs is the image id. */
export async function makeMedia(context: BuildContext, report: StepReport): Promise<string | undefined> {
  const { plan, cache } = context;
  const key = plan.options['no-key'] && !plan.options['pxe-key'] ? undefined : await readOrCreateKey(plan.keyFile);
  if (key?.isNew) report.notice(`created the cluster secret: ${plan.keyFile}`);
  if (!(await made(context, 'apt').hasSecurityUpdates()))
    report.warn(noSecurityWarning(plan.suite, plan.options.mirror));
  const inputs = {
    kernels: made(context, 'kernels').map((kernel) => `${kernel.name} ${kernel.identity}`),
    root: path.basename(path.dirname(made(context, 'root'))),
    addons: context.addons === undefined ? '' : path.basename(path.dirname(context.addons)),
    microcode: context.microcode === undefined ? '' : path.basename(path.dirname(context.microcode)),
    initrd: await hashFolder(path.join(plan.root, 'rootfs/initrd')),
    menus: await hashFolder(path.join(plan.root, 'rootfs/boot')),
    tools: [made(context, 'tools').root.slice(-16), context.signed?.root.slice(-16) ?? ''],
    list: plan.addons.list,
    version: VERSION,
    key: key?.code ?? '',
    rootShell: (await rootShell(context, key?.code)) ?? '',
    inIso: !plan.options['no-key'],
    inPxe: plan.options['pxe-key'],
    secureBoot: !plan.options['no-secure-boot'],
    cpuLevel: plan.options['cpu-level'] ?? '',
    append: plan.options.append.join(' '),
    wifi: sealedWifi(context, key?.code) ?? '',
    recipe: 12,
  };
  context.identity = hash('sha256', JSON.stringify(inputs));
  // The head's tree is not part of the id, because its newer CRIU changes with Debian's testing suite.
  const head = path.basename(context.head ?? '');
  const result = await cache.result(stepName(context, 'media'), { ...inputs, head }, (directory) =>
    writeMedia(context, key?.code, directory),
  );
  context.media = result.folder;
  return result.why;
}

async function writeMedia(context: BuildContext, code: string | undefined, directory: string): Promise<void> {
  const { plan, work } = context;
  const id = made(context, 'identity').slice(0, 16);
  const names = OUTPUTS[plan.options.arch];
  const shell = await rootShell(context, code);
  const kernels = await Promise.all(made(context, 'kernels').map((kernel) => mediumKernel(context, kernel, id)));
  const parts: MediumParts = {
    id,
    menu: makeBootMenu({
      version: VERSION,
      id,
      kernels,
      addons: context.addons !== undefined,
      cpuLevel: plan.options['cpu-level'],
      arch: plan.options.arch,
      append: plan.options.append.join(' '),
    }),
    kernels,
    root: made(context, 'root'),
    addons: context.addons,
    config: plan.options['no-key']
      ? withRoomForKey(imageConfig(id, undefined, shell))
      : imageConfig(id, code, shell, sealedWifi(context, code)),
    minimumRamMB: minimumRam(plan.options.arch, loadedBytes(context, kernels)),
    list: plan.addons.list,
    secureBoot: !plan.options['no-secure-boot'],
  };
  const media = createMediaContext(context, path.join(work, 'media'));
  await mkdir(media.folder, { recursive: true });
  const packages = await allPackages(context, parts);
  await makeIso(media, parts, await describeContents(context, parts, packages), path.join(directory, names.iso));
  await makePxe(media, { ...parts, config: pxeConfig(context, id, code, shell) }, path.join(directory, names.pxe));
  if (context.head !== undefined)
    for (const name of HEAD_OUTPUTS) await copyFile(path.join(context.head, name), path.join(directory, name));
  // A TFTP server reads as an unprivileged user. An ISO that contains the cluster secret must stay private.
  await run('chmod', ['-R', 'u=rwX,go=rX', path.join(directory, 'pxe')]);
  await chmod(path.join(directory, names.iso), code === undefined || plan.options['no-key'] ? 0o644 : 0o600);
  await writeRecords(context, parts, packages, path.join(media.folder, 'iso'), directory);
}

/** What a network boot loads with the largest kernel. */
function loadedBytes(context: BuildContext, kernels: readonly MediumKernel[]): number {
  const size = (file: string | undefined) => (file === undefined ? 0 : statSync(file).size);
  const ofKernels = kernels.map(({ modules, initrd }) => size(modules) + size(initrd));
  return size(context.root) + size(context.addons) + Math.max(...ofKernels);
}

function imageConfig(image: string, join: string | undefined, rootShell: string | undefined, wifi?: string): string {
  const optionalFields = {
    ...(join === undefined ? {} : { join }),
    ...(rootShell === undefined ? {} : { rootShell }),
    ...(wifi === undefined ? {} : { wifi }),
  };
  const value: ImageConfig = { format: 1, image, version: VERSION, ...optionalFields };
  return `${JSON.stringify(value)}\n`;
}

/** Anyone on the LAN can read a TFTP root, so it gets the secret and the password hash only with `--pxe-key`. */
function pxeConfig(context: BuildContext, image: string, code: string | undefined, shell: string | undefined): string {
  if (context.plan.options['pxe-key']) return imageConfig(image, code, shell);
  return imageConfig(image, undefined, shell === 'open' ? shell : undefined);
}

function sealedWifi({ wifiConfig }: BuildContext, code: string | undefined): string | undefined {
  return wifiConfig && code && sealedConfig(decodeJoinCode(code), wifiConfig);
}

/** See ImageConfig.rootShell. */
async function rootShell(context: BuildContext, code = ''): Promise<string | undefined> {
  const { 'debug-image': open, 'console-password': password } = context.plan.options;
  if (password === undefined) return open ? 'open' : undefined;
  return passwordHash(busyboxOf(context), password, code);
}

function busyboxOf(context: BuildContext): string {
  return context.compiled?.busybox ?? findBusybox(made(context, 'packages'));
}

async function mediumKernel(
  context: BuildContext,
  kernel: NonNullable<BuildContext['kernels']>[number],
  id: string,
): Promise<MediumKernel> {
  const { plan, work } = context;
  const initrd = path.join(work, `initrd-${kernel.name}.img`);
  const layers = {
    'root.squashfs': made(context, 'root'),
    [`modules-${kernel.name}.squashfs`]: kernel.modules,
    ...(context.addons !== undefined && { 'addons.squashfs': context.addons }),
  };
  const sums: Record<string, string> = {};
  for (const [name, file] of Object.entries(layers)) sums[name] = hash('md5', await readFile(file));
  const bytes = await makeInitrd({
    sums,
    name: kernel.name,
    image: id,
    busybox: busyboxOf(context),
    files: path.join(plan.root, 'rootfs/initrd'),
    modules: kernel.initrdModules,
    release: kernel.release,
    config: kernel.config,
    epoch: plan.list.epoch,
  });
  await writeFile(initrd, context.microcode === undefined ? bytes : [await readFile(context.microcode), bytes]);
  return { name: kernel.name, release: kernel.release, image: kernel.image, initrd, modules: kernel.modules };
}
