// Opens what a lab is built from: Debian packages, tool trees, QEMU and the build cache.

import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { cacheFolder } from '../cache/cache-folder.ts';
import { StepCache } from '../cache/step-cache.ts';
import type { DebReference } from '../formats/print-uris.ts';
import type { AptRoot } from '../host/apt/apt-root.ts';
import { openApt, openTools, type OpenToolsOptions } from '../host/open-tools.ts';
import type { Tools } from '../host/tool-tree.ts';
import { chooseAccelerator, type ProbeKernel } from './kvm-probe.ts';
import type { VmTools } from './types.ts';
import { vmToolsOf } from './vm-tools.ts';

export interface LabSupplies extends OpenToolsOptions {
  readonly cacheFolder: string;
  readonly cache: StepCache;
  /** Provides the packages and the kernel of the head and of the DHCP server. */
  readonly apt: AptRoot;
  /** The tools that build images. */
  readonly image: Tools;
  /** The tools that run VMs. */
  readonly vm: Tools;
  readonly qemu: VmTools;
  /** Emulation, unless PLUMPOS_ACCEL or {@link withWorkingKvm} has chosen KVM. */
  readonly accel: 'tcg' | 'kvm';
  readonly signal: AbortSignal;
}

/**
 * @param headSuite the Debian suite of the head, if it is not the default one.
 * @throws PlumpError PLUMP_FETCH or PLUMP_CONFIG if apt or a tool tree cannot be set up.
 */
export async function openSupplies(
  options: OpenToolsOptions & { signal: AbortSignal },
  headSuite?: string,
): Promise<LabSupplies> {
  const { signal, env } = options;
  const directory = cacheFolder(env);
  const notice = (text: string) => options.notice(text);
  const apt = await openApt(options, headSuite);
  const image = await openTools('image', options);
  const vm = await openTools('vm', options);
  const qemu = vmToolsOf(vm);
  const accel = env['PLUMPOS_ACCEL'] === 'kvm' ? 'kvm' : 'tcg';
  return { cacheFolder: directory, cache: new StepCache(directory), apt, image, vm, qemu, accel, env, signal, notice };
}

/** Returns the supplies with KVM as their accelerator, if that can boot the kernel. */
export async function withWorkingKvm(supplies: LabSupplies, kernel: ProbeKernel): Promise<LabSupplies> {
  return { ...supplies, accel: await chooseAccelerator(supplies.qemu, supplies.cacheFolder, supplies.env, kernel) };
}

/** Resolves packages and their dependencies. The result is cached until apt's package lists change. */
export async function resolveOnce(
  supplies: LabSupplies,
  packages: readonly string[],
): Promise<readonly DebReference[]> {
  const inputs = { lists: await supplies.apt.stamp, packages };
  const { folder: directory } = await supplies.cache.result('lab-packages', inputs, async (out) => {
    await writeFile(path.join(out, 'packages.json'), JSON.stringify(await supplies.apt.closure(packages)));
  });
  return JSON.parse(await readFile(path.join(directory, 'packages.json'), 'utf8')) as DebReference[];
}
