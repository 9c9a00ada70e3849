import type { StepCache } from '../cache/step-cache.ts';
import type { AptRoot } from '../host/apt-root.ts';
import type { Tools } from '../host/tool-tree.ts';
import type { BuildPlan } from '../plan/build-plan.ts';
import type { RootTree } from '../plan/root-tree.ts';
import type { KernelFinding } from '#runtime/model/kernel-needs.ts';
import type { KernelSource } from '../plan/kernel-sources.ts';
import type { NewerCriu } from './newer-criu.ts';
import type { ModuleFile } from './pack-modules.ts';
import type { PreparedKernel } from './prepare-kernels.ts';
import type { UnpackedPackage } from './unpack-packages.ts';

/** A kernel ready for the medium. */
export interface KernelPart {
  readonly name: string;
  readonly release: string;
  readonly form: KernelSource['form'];
  /** Where it came from, for messages and the manifest. */
  readonly source: string;
  /** Name of the finished part in the cache: changes with everything it is made of. */
  readonly identity: string;
  readonly image: string;
  readonly modules: string;
  readonly initrdModules: readonly ModuleFile[];
  readonly config: PreparedKernel['config'];
  readonly findings: readonly KernelFinding[];
  readonly why: string | undefined;
}

/** What the steps of a build hand on to each other. A field is there once the step that makes it has run. */
export interface BuildContext {
  readonly plan: BuildPlan;
  readonly cacheFolder: string;
  readonly cache: StepCache;
  /** A folder of this build alone, gone when it ends. */
  readonly work: string;
  readonly signal: AbortSignal;
  apt?: AptRoot;
  tools?: Tools;
  signed?: Tools;
  kernels?: readonly KernelPart[];
  /** Folders of finished parts. */
  node?: string;
  native?: string;
  bundle?: string;
  packages?: readonly UnpackedPackage[];
  tree?: RootTree;
  /** root.squashfs */
  root?: string;
  /** addons.squashfs, where there are add-ons or an overlay. */
  addons?: string | undefined;
  /** The second CRIU in head.tar.zst, if it has one. */
  newerCriu?: NewerCriu | undefined;
  /** head.tar.zst */
  head?: string;
  /** Hash over everything the image is made of: the first 16 hex digits are its id. */
  identity?: string;
  /** Folder with plumpos.iso, pxe/, manifest.json … ready to be put into final/. */
  media?: string;
  /** Folder with the source packages, where they were asked for. */
  sources?: string;
}

/** A field an earlier step has made. */
export function made<K extends keyof BuildContext>(context: BuildContext, field: K): NonNullable<BuildContext[K]> {
  const value = context[field];
  if (value === undefined || value === null)
    throw new Error(`build step out of order: no earlier step has set ${field}`);
  return value;
}
