// Produces the summary that is printed after a successful build.
import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { shellWord } from '#runtime/common/base/shell-word.ts';
import { shownPath } from '../render/shown-path.ts';
import type { BuildOptions } from '../plan/build-options.ts';
import { type BuildPlan, secretPlaces } from '../plan/build-plan.ts';
import { OUTPUTS } from '../plan/arch.ts';
import type { MinimumRam } from '../plan/minimum-ram.ts';
import { type BuildContext, made } from '../steps/build-context.ts';

/** The summary as text, and as data for `--json`. */
export interface BuildSummary {
  readonly text: string;
  readonly data: Record<string, unknown>;
}

/** Reports the size of each part, the minimum RAM, who can join the cluster, and the next commands to run. */
export async function buildSummary(context: BuildContext, seconds: number): Promise<BuildSummary> {
  const { plan } = context;
  const sizes = await partSizes(context);
  const { arch } = plan.options;
  const iso = path.join(plan.out, OUTPUTS[arch].iso);
  const manifest = await readFile(path.join(made(context, 'media'), OUTPUTS[arch].manifest), 'utf8');
  const { minimumRamMB } = JSON.parse(manifest) as { minimumRamMB: MinimumRam };
  const data = {
    iso,
    image: made(context, 'identity').slice(0, 16),
    sizes,
    minimumRamMB,
    seconds: Math.round(seconds * 10) / 10,
  };
  const shown = shownPath(iso, plan.cwd);
  const lines = [
    '',
    `${shown}  ${megabytes(sizes['iso'] ?? 0)}  (image ${data.image}, ${data.seconds} s)`,
    ...Object.entries(sizes)
      .filter(([name]) => name !== 'iso')
      .map(([name, size]) => `  ${name.padEnd(28)} ${megabytes(size).padStart(9)}`),
    minimumRamLine(minimumRamMB),
    ...secretLines(plan.options, shownPath(plan.keyFile, plan.cwd)),
    ...shellLines(plan.options),
    '',
    ...nextSteps(plan, shown),
  ];
  return { text: `${lines.join('\n')}\n`, data };
}

function nextSteps({ root, cwd, out, options }: BuildPlan, iso: string): string[] {
  const launcher = root === cwd ? './plumpos' : shownPath(path.join(root, 'plumpos'), cwd);
  const from = out === path.join(cwd, 'final') ? '' : ` --from ${shownPath(out, cwd)}`;
  const admit = options['pxe-key'] ? '' : `, and then in another terminal: sudo ${launcher} admit --all`;
  return [
    `Try it in a VM:  ${launcher} boot ${iso}`,
    `USB stick:       sudo dd if=${iso} of=/dev/sdX bs=4M conv=fsync status=progress   (sdX: docs/guide/getting-started.md)`,
    ...(options.arch === 'amd64' ? [`Join this PC:    ${joinCommand(launcher, cwd, out, options)}`] : []),
    `Network boot:    sudo ${launcher} serve${from}${admit}`,
  ];
}

/** `join` finds the programs of a head only in final/. */
function joinCommand(launcher: string, cwd: string, out: string, options: BuildOptions): string {
  const flag = secretPlaces(options).length === 0 && !existsSync(path.join(cwd, 'cluster.key')) ? ' --new-cluster' : '';
  if (out === path.join(cwd, 'final')) return `sudo ${launcher} join${flag}`;
  return `sudo apt install ${shellWord(path.join(out, 'plumpos.deb'))} && sudo ${launcher} join${flag}`;
}

function minimumRamLine({ cd, pxe, uefi }: MinimumRam): string {
  const withUefi = uefi === undefined ? 'this image does not boot with UEFI' : `${uefi} MB with UEFI`;
  return `Minimum RAM per node: ${cd} MB from CD or USB stick, ${pxe} MB from the network (BIOS); ${withUefi}.`;
}

/** Explains which outputs contain the cluster secret. */
export function secretLines(options: Pick<BuildOptions, 'no-key' | 'pxe-key'>, keyFile: string): string[] {
  const places = secretPlaces(options);
  if (places.length === 0) return ["The image holds no secret: its nodes ask for the join code ('plumpos key show')."];
  const who = {
    'plumpos.iso': `Anyone who has this medium can join the cluster (${keyFile}).`,
    'pxe/': `Anyone who can boot from the server of pxe/ can join the cluster (${keyFile}).`,
  };
  return [
    ...places.map((place) => who[place]),
    ...(places.includes('plumpos.iso') ? [] : ['The ISO holds no secret: its nodes ask for the join code.']),
    "To revoke access, run 'plumpos key new', rebuild, and reboot all nodes.",
  ];
}

function shellLines({ 'debug-image': open, 'console-password': password }: BuildOptions): string[] {
  if (open) return ['Anyone at the console of a node gets a root shell without a password (--debug-image).'];
  return password === undefined
    ? []
    : ['Nodes offer a root shell on the screen and the serial console, protected by the console password.'];
}

async function partSizes(context: BuildContext): Promise<Record<string, number>> {
  const size = async (file: string) => (await stat(file)).size;
  const media = made(context, 'media');
  const names = OUTPUTS[context.plan.options.arch];
  const sizes: Record<string, number> = { iso: await size(path.join(media, names.iso)) };
  sizes['root file system'] = await size(made(context, 'root'));
  if (context.addons !== undefined) sizes['add-ons and overlay'] = await size(context.addons);
  for (const kernel of made(context, 'kernels')) {
    sizes[`kernel ${kernel.name}`] = await size(kernel.image);
    sizes[`initrd ${kernel.name}`] = await size(path.join(media, names.pxe, kernel.name, 'initrd.img'));
    sizes[`modules ${kernel.name}`] = await size(kernel.modules);
  }
  const parts = Object.entries(sizes).reduce((sum, [name, bytes]) => (name === 'iso' ? sum : sum + bytes), 0);
  sizes['boot loaders and the rest'] = (sizes['iso'] ?? 0) - parts;
  return sizes;
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
