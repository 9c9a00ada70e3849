// Reads the name of a kernel module and the kernel release that it was built for.
import { elfSection } from './elf-section.ts';

/** The information in a module's `.modinfo` section. */
export interface ModuleInfo {
  readonly is64: boolean;
  /** The release of the kernel that it was built for, which is the first word of `vermagic`. */
  readonly release: string;
  readonly vermagic: string;
}

/** Reads an uncompressed `.ko` file. Returns undefined if it is not a kernel module. */
export function readModuleInfo(ko: Buffer): ModuleInfo | undefined {
  const section = elfSection(ko, '.modinfo');
  const entry = section?.bytes
    ?.toString('latin1')
    .split('\0')
    .find((line) => line.startsWith('vermagic='));
  if (section === undefined || entry === undefined) return undefined;
  const vermagic = entry.slice('vermagic='.length).trim();
  return { is64: section.is64, vermagic, release: vermagic.split(' ')[0] ?? '' };
}

/** The extensions of module files: uncompressed, or compressed with gzip, xz or zstd. */
export const MODULE_FILE = /\.ko(\.(gz|xz|zst))?$/;

/** Returns the kernel's name for a module: the file name without its extension, with `_` in place of `-`. */
export function moduleName(file: string): string {
  const base = file.slice(file.lastIndexOf('/') + 1);
  return base.replace(MODULE_FILE, '').replaceAll('-', '_');
}
