// Chooses which of a kernel's modules go into the initrd and which into the node's root file system.
import { PlumpError } from '#runtime/common/base/errors.ts';
import { MODULE_FILE } from '../formats/kernel-module.ts';
import { moduleClosure, type ModuleIndex } from '../formats/modules-files.ts';

/** The patterns of rootfs/modules.json: modules that find the medium, modules for the running node, and exclusions. */
export interface ModuleLists {
  readonly medium: readonly string[];
  readonly node: readonly string[];
  /** These join `node` with `--wifi`. */
  readonly wifi?: readonly string[];
  readonly never: readonly string[];
}

/** The names of the modules for the initrd and for the node's root file system. Some are in both. */
export interface ModuleChoice {
  readonly initrd: ReadonlySet<string>;
  readonly node: ReadonlySet<string>;
}

/** Decodes rootfs/modules.json. */
export function decodeModuleLists(text: string, where: string): ModuleLists {
  try {
    const raw = JSON.parse(text) as Record<string, unknown>;
    const wifi = raw['wifi'] === undefined ? {} : { wifi: strings(raw['wifi']) };
    return { medium: strings(raw['medium']), node: strings(raw['node']), never: strings(raw['never']), ...wifi };
  } catch (cause) {
    throw new PlumpError('PLUMP_CONFIG', `${where} must contain three lists of patterns: medium, node, never`, {
      cause,
    });
  }
}

function strings(value: unknown): string[] {
  if (!Array.isArray(value) || !value.every((item) => typeof item === 'string'))
    throw new TypeError('not a list of strings');
  return value;
}

/** The initrd needs these modules wherever a kernel keeps them. The patterns only find them below `kernel/`. */
const BOOT_MODULES = new Set(
  'squashfs overlay loop isofs sr_mod sd_mod ahci ata_piix usb_storage xhci_pci ehci_pci virtio_blk virtio_pci'.split(
    ' ',
  ),
);

/**
 * Chooses modules by pattern and adds their dependencies. A module on the `never` list stays out unless another one
 * needs it. The node gets every out-of-tree module, because the user installed those on purpose.
 * @param everything gives the node all modules. The initrd keeps to its list so that it fits into little RAM.
 */
export function chooseModules(index: ModuleIndex, lists: ModuleLists, everything: boolean): ModuleChoice {
  const never = lists.never.map(pattern);
  const all = [...index.paths.keys()];
  const matching = (patterns: readonly string[]) => {
    const wanted = patterns.map(pattern);
    return all.filter((name) => {
      const file = (index.overridden?.get(name) ?? index.paths.get(name) ?? '').replace(MODULE_FILE, '.ko');
      return wanted.some((regex) => regex.test(file)) && !never.some((regex) => regex.test(file));
    });
  };
  const outOfTree = all.filter((name) => !index.paths.get(name)?.startsWith('kernel/'));
  const initrd = moduleClosure(index, [
    ...matching(lists.medium),
    ...outOfTree.filter((name) => BOOT_MODULES.has(name)),
  ]);
  const node = everything ? new Set(all) : moduleClosure(index, [...matching(lists.node), ...outOfTree]);
  return { initrd, node };
}

function pattern(text: string): RegExp {
  const escaped = text.replace(/[.+?^${}()|[\]\\]/g, String.raw`\$&`).replaceAll('*', '[^/]*');
  return new RegExp(`^${escaped}${text.endsWith('/') ? '.*' : '$'}`);
}
