// Resolves the options and the user's files into the plan of a build.
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { parsePeers } from '#runtime/common/model/net/peers.ts';
import { CROSS_SUITE } from '../host/cross-tools.ts';
import { type Addons, findAddons } from './addon-sources.ts';
import type { BuildOptions } from './build-options.ts';
import { type ImagePackages, readImagePackages } from './image-packages.ts';
import { findKernels, type KernelSource } from './kernel-sources.ts';
import { checkWifi } from './wifi-network.ts';

/** Everything that a build will do, resolved before anything is downloaded or written. */
export interface BuildPlan {
  /** The directory that contains PlumpOS's own files. */
  readonly root: string;
  /** The user's working directory. */
  readonly cwd: string;
  readonly out: string;
  readonly list: ImagePackages;
  readonly suite: string;
  readonly kernels: readonly KernelSource[];
  readonly addons: Addons;
  readonly keyFile: string;
  readonly options: BuildOptions;
}

/** @throws PlumpError for every problem that can be found without opening a kernel or a tarball. */
export function makeBuildPlan(options: BuildOptions, root: string, cwd: string): BuildPlan {
  const base = makeBasePlan(options, root, cwd);
  const kernels = findKernels(options.kernel, cwd, options.arch);
  return { ...base, kernels, addons: findAddons(cwd, options.packages, options.overlay) };
}

/** The plan of the base system alone, without kernels and add-ons. */
export function makeBasePlan(options: BuildOptions, root: string, cwd: string): BuildPlan {
  checkRootShell(options);
  checkAppend(options.append.join(' '));
  checkWifi(options);
  const is32Bit = options.arch === 'i586';
  const list = readImagePackages(path.join(root, 'rootfs'), is32Bit ? CROSS_SUITE : options.suite);
  return {
    root,
    cwd,
    out: path.resolve(cwd, options.out),
    list,
    suite: list.suite,
    kernels: [],
    addons: { tarballs: [], overlay: undefined, list: '', warnings: [] },
    keyFile: path.join(cwd, 'cluster.key'),
    // A configuration file applies to both images, so options that only the 64-bit image has are no error.
    options: is32Bit ? { ...options, 'no-secure-boot': true, 'cpu-level': undefined, wifi: undefined } : options,
  };
}

function checkRootShell({ 'console-password': password, 'debug-image': open }: BuildOptions): void {
  if (password === undefined) return;
  if (open)
    throw new PlumpError('PLUMP_USAGE', '--console-password and --debug-image exclude each other', {
      hint: 'the first asks for a password, the second opens the root shell to everybody',
    });
  // Printable ASCII can be typed at a login prompt on any keyboard.
  if (!/^[\x21-\x7e]{1,64}$/.test(password))
    throw new PlumpError('PLUMP_USAGE', '--console-password takes 1 to 64 plain ASCII characters without spaces');
}

/** The kernel reads 2048 bytes, which must also hold our own arguments and those of a boot server. */
const MAX_APPEND_LENGTH = 1024;

function checkAppend(append: string): void {
  // The other characters mean something to GRUB or iPXE.
  const [bad] = /[^\w .,:=/+@%~-]/u.exec(append) ?? [];
  if (bad !== undefined)
    throw new PlumpError('PLUMP_USAGE', `--append cannot contain ${JSON.stringify(bad)}`, {
      hint: 'it takes letters, digits, spaces and _ . , : = / + @ % ~ -',
    });
  if (append.length > MAX_APPEND_LENGTH)
    throw new PlumpError('PLUMP_USAGE', `--append may have at most ${MAX_APPEND_LENGTH} characters`);
  if (append.includes('plumpos.join='))
    throw new PlumpError('PLUMP_USAGE', '--append would show the join code to every user of a node', {
      hint: 'the ISO has the key already, and --pxe-key adds it to the network boot files',
    });
  const peers = append.split(' ').flatMap((word) => /^plumpos\.peer=(.*)/.exec(word)?.[1] ?? []);
  parsePeers(peers);
}

/** Returns the plan as the plain data that `--dry-run` prints. */
export function planSummary(plan: BuildPlan): Record<string, unknown> {
  const { kernels, addons, out, suite, options, list } = plan;
  const is32Bit = options.arch === 'i586';
  return {
    arch: options.arch,
    kernels: kernels.map((kernel) => ({
      form: kernel.form,
      path: kernel.path || `${is32Bit ? 'linux-source' : 'linux-image-amd64'} of ${suite}`,
      name: kernel.name ?? 'from its release',
    })),
    debianPackages: is32Bit ? [] : [...Object.keys(list.programs), ...list.libraries].toSorted(),
    suite,
    addons: addons.tarballs.map((tarball) => tarball.path),
    overlay: addons.overlay ?? null,
    secret: secretPlaces(options).length === 0 ? 'left out' : plan.keyFile,
    secretIn: secretPlaces(options),
    rootShell: options['debug-image'] ? 'open' : options['console-password'] === undefined ? 'none' : 'with a password',
    secureBoot: !options['no-secure-boot'],
    append: options.append.join(' '),
    wifi: options.wifi ?? null,
    compress: options.compress,
    out,
  };
}

/** Returns the outputs that contain the cluster secret. */
export function secretPlaces(options: Pick<BuildOptions, 'no-key' | 'pxe-key'>): ('plumpos.iso' | 'pxe/')[] {
  return [...(options['no-key'] ? [] : ['plumpos.iso' as const]), ...(options['pxe-key'] ? ['pxe/' as const] : [])];
}
