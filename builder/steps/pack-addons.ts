// Merges the add-on tarballs and the overlay into the squashfs that a node mounts above its root file system.
import { createHash } from 'node:crypto';
import type { ManifestFile } from '#runtime/common/model/manifest.ts';
import { isRecordPath } from '../addons/addon-record.ts';
import type { TarAttributes, TarWriter } from '../formats/tar-writer.ts';
import { squashTar } from '../host/squashfs.ts';
import { AddonBudget } from '../plan/addon-limits.ts';
import { type BaseKind, resolveOwners } from '../plan/addon-owners.ts';
import type { Addons } from '../plan/addon-sources.ts';
import { addonWarnings, interpreterWarnings } from '../plan/addon-warnings.ts';
import type { MediaContext } from './media/media-context.ts';
import { type AddonLayer, readAddon, readOverlay } from './read-addons.ts';

/** The image without add-ons. */
export interface BaseSystem {
  readonly suite: string;
  readonly paths: ReadonlyMap<string, BaseKind>;
}

/** The files that were packed, for the manifest, and the warnings about them. */
export interface PackedAddons {
  readonly files: readonly ManifestFile[];
  readonly warnings: readonly string[];
}

/**
 * Checks all add-ons against the base system and each other, and writes them to `out`. If they have no entries, no file
 * is written.
 * @throws PlumpError PLUMP_PACKAGE for an unusable tarball or a conflict.
 */
export async function packAddons(
  media: Pick<MediaContext, 'tools' | 'epoch' | 'compress' | 'signal' | 'arch'>,
  addons: Addons,
  base: BaseSystem,
  out: string,
): Promise<PackedAddons> {
  const budget = new AddonBudget();
  const layers: AddonLayer[] = [];
  for (const addon of addons.tarballs) layers.push(await readAddon(media.tools, addon, budget, media.arch));
  if (addons.overlay !== undefined) layers.push(await readOverlay(addons.overlay, media.epoch, budget, media.arch));
  const owners = resolveOwners(base.paths, layers);
  const owningEntry = (file: string) => {
    const owner = owners.get(file);
    return owner && layers[owner[0]]?.entries[owner[1]];
  };
  // The topmost layer decides a directory's mode on the node, so directories of the base system must repeat theirs.
  const directoryAttributes = (directory: string): TarAttributes =>
    (base.paths.has(directory) ? undefined : owningEntry(directory)) ?? {
      mode: baseMode(directory),
      mtime: media.epoch,
    };
  const files: ManifestFile[] = [];
  const write = async (tar: TarWriter) => {
    // squashTar calls this a second time if its first result is damaged.
    files.length = 0;
    for (const layer of layers) {
      for await (const item of layer.items()) {
        const { entry } = item;
        if (owningEntry(entry.path) !== entry) continue;
        tar.parents(entry.path, directoryAttributes);
        if (entry.kind === 'folder') tar.folder(entry.path, directoryAttributes(entry.path));
        else if (entry.kind === 'file') {
          const sum = createHash('sha256');
          await tar.file(
            entry.path,
            entry,
            entry.size,
            item.content().on('data', (chunk: Buffer) => sum.update(chunk)),
          );
          files.push({ path: `/${entry.path}`, sha256: sum.digest('hex'), bytes: entry.size, from: layer.from });
        } else tar.link(entry.path, entry.kind, entry.target ?? '', entry);
      }
    }
  };
  if (owners.size > 0) await squashTar(media.tools, write, out, media);
  // `package add` has warned about its own tarballs, whose dependencies often have scripts that nobody runs.
  const handMade = layers.filter(({ entries }) => !isRecordPath(entries[0]?.path ?? ''));
  const warnings = [
    ...addonWarnings(base.paths, layers, owners, base.suite, media.arch),
    ...interpreterWarnings(base.paths, layers, handMade),
  ];
  return { files, warnings };
}

/** Only two directories of the base system have a mode other than 0755. */
function baseMode(directory: string): number {
  return directory === 'tmp' ? 0o1777 : directory === 'root' ? 0o700 : 0o755;
}
