// Warns about the scripts of a new add-on whose interpreter neither the image nor any listed add-on has.
import type { Tools } from '../host/tool-tree.ts';
import type { BaseKind } from '../plan/addon-owners.ts';
import { interpreterWarnings } from '../plan/addon-warnings.ts';
import { type AddonLayer, readAddon } from '../steps/read-addons.ts';
import { readListedAddons } from './list-file.ts';

/** `tarball` is the path of the new add-on, which is already in the list of `directory`. */
export async function missingInterpreters(
  tools: Tools,
  base: ReadonlyMap<string, BaseKind>,
  directory: string,
  tarball: string,
): Promise<string[]> {
  const layers = new Map<string, AddonLayer>();
  for (const addon of await readListedAddons(directory)) {
    // The build reports what is wrong with a tarball.
    const layer = await readAddon(tools, { ...addon, where: directory }).catch(() => undefined);
    if (layer !== undefined) layers.set(addon.path, layer);
  }
  const added = layers.get(tarball);
  return added === undefined ? [] : interpreterWarnings(base, [...layers.values()], [added]);
}
