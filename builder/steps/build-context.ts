// The state that the steps of a build share.
import type { StepCache } from '../cache/step-cache.ts';
import type { AptRoot } from '../host/apt/apt-root.ts';
import type { Tools } from '../host/tool-tree.ts';
import type { AddonSource } from '../plan/addon-sources.ts';
import type { BuildPlan } from '../plan/build-plan.ts';
import type { RootTree } from '../plan/root-tree.ts';
import type { KernelFinding } from '#runtime/common/model/kernel-needs.ts';
import type { ManifestPackage } from '#runtime/common/model/manifest.ts';
import type { KernelSource } from '../plan/kernel-sources.ts';
import type { HeadProgram } from './programs/head-program.ts';
import type { ModuleFile } from './kernel/pack-modules.ts';
import type { PreparedKernel } from './kernel/prepare-kernels.ts';
import type { UnpackedPackage } from './unpack-packages.ts';

/** A kernel that is ready to be written to the medium. */
export interface KernelPart {
  readonly name: string;
  readonly release: string;
  readonly form: KernelSource['form'];
  /** Where it came from, for messages and the manifest. */
  readonly source: string;
  /** The name of its cache entry, which changes whenever one of its inputs does. */
  readonly identity: string;
  readonly image: string;
  readonly modules: string;
  readonly initrdModules: readonly ModuleFile[];
  readonly config: PreparedKernel['config'];
  readonly findings: readonly KernelFinding[];
  readonly why: string | undefined;
}

/** Each optional field is set by the step that produces it. */
export interface BuildContext {
  readonly plan: BuildPlan;
  readonly cacheFolder: string;
  readonly cache: StepCache;
  /** A temporary directory that is removed when the build ends. */
  readonly work: string;
  readonly signal: AbortSignal;
  /** The configuration of wpa_supplicant for `--wifi`. It has the passphrase, so it is only ever stored sealed. */
  readonly wifiConfig?: string | undefined;
  /** What the steps have warned of so far. */
  readonly warnings?: readonly string[];
  apt?: AptRoot;
  tools?: Tools;
  signed?: Tools;
  kernels?: readonly KernelPart[];
  /** Set for the 32-bit image: its busybox, and the packages that its programs were compiled from. */
  compiled?: { readonly busybox: string; readonly packages: readonly ManifestPackage[] };
  /** The result directories of the steps for Node.js, the C programs and the bundles. */
  node?: string;
  native?: string;
  bundle?: string;
  packages?: readonly UnpackedPackage[];
  tree?: RootTree;
  /** root.squashfs */
  root?: string;
  /** The add-on that `--firmware` and `--wifi` make. */
  firmware?: AddonSource;
  /** The archive of CPU microcode that `--firmware` puts at the start of each initrd. */
  microcode?: string | undefined;
  /** addons.squashfs, if there are add-ons or an overlay. */
  addons?: string | undefined;
  /** The second CRIU, if there is one. Heads always get it, and nodes if one of their kernels needs it. */
  newerCriu?: HeadProgram | undefined;
  /** The dnsmasq in head.tar.zst, for `plumpos serve`. */
  dnsmasq?: HeadProgram;
  /** The directory with head.tar.zst and plumpos.deb. */
  head?: string;
  /** The hash of all inputs of the image. Its first 16 hexadecimal digits are the image id. */
  identity?: string;
  /** The directory with plumpos.iso, pxe/, manifest.json and the other files that are copied to final/. */
  media?: string;
  /** The directory with the source packages, for `--sources`. */
  sources?: string;
}

/** Returns a field that an earlier step must have set. */
export function made<K extends keyof BuildContext>(context: BuildContext, field: K): NonNullable<BuildContext[K]> {
  const value = context[field];
  if (value === undefined || value === null)
    throw new Error(`build step out of order: no earlier step has set ${field}`);
  return value;
}

/** Returns the cache's name for a step. Each architecture has its own, so that a rebuild reports what really changed. */
export function stepName({ plan }: BuildContext, name: string): string {
  return plan.options.arch === 'amd64' ? name : `${name}-${plan.options.arch}`;
}

/** The add-on tarballs in the order of installation. */
export function allTarballs({ plan, firmware }: BuildContext): AddonSource[] {
  return [...(firmware ? [firmware] : []), ...plan.addons.tarballs];
}
