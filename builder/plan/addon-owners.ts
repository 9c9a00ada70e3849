// Decides which add-on owns each path of the image, and rejects conflicts between add-ons and the base system.
import { PlumpError } from '#runtime/common/base/errors.ts';
import { printable } from '#runtime/common/base/printable.ts';
import type { TarEntry } from '../formats/tar-entry.ts';

/** The type of a path in the base system, which is the image without add-ons. */
export type BaseKind = 'file' | 'folder' | 'link';

/** A source of paths: a tarball or the user's overlay. */
export interface Layer {
  /** Its name in messages: the list, line and tarball, or the overlay directory. */
  readonly where: string;
  readonly entries: readonly TarEntry[];
  /** Whether it may replace paths that others own. */
  readonly replace: boolean;
}

/** Maps each path to the indexes of the layer and the entry that own it. */
export type Owners = ReadonlyMap<string, readonly [layer: number, entry: number]>;

interface Claim {
  readonly layer: number;
  readonly entry: number;
  readonly kind: TarEntry['kind'];
}

/**
 * Applies the layers to the base system in order. Directories can be shared. Every other path has one owner, unless a
 * later layer is marked `replace`.
 * @throws PlumpError PLUMP_PACKAGE naming both owners, or the link that a path passes through.
 */
export function resolveOwners(base: ReadonlyMap<string, BaseKind>, layers: readonly Layer[]): Owners {
  const claims = new Map<string, Claim>();
  layers.forEach((layer, i) => {
    layer.entries.forEach((entry, j) => {
      rejectNonDirectoryParent(entry.path, layer, claims, layers, base);
      const existing = claims.get(entry.path);
      rejectConflict(entry, layer, i, existing, layers, base);
      if (entry.kind === 'hardlink') rejectDanglingHardLink(entry, layer, i, claims);
      claims.set(entry.path, { layer: i, entry: j, kind: entry.kind });
    });
  });
  rejectReplacedDirectories(claims, layers);
  rejectReplacedLinkTargets(claims, layers);
  return new Map([...claims].map(([path, claim]) => [path, [claim.layer, claim.entry] as const]));
}

function rejectConflict(
  entry: TarEntry,
  layer: Layer,
  i: number,
  existing: Claim | undefined,
  layers: readonly Layer[],
  base: ReadonlyMap<string, BaseKind>,
): void {
  if (existing?.layer === i) return; // Within one tarball the later entry wins, as it does for tar.
  const kind = existing?.kind ?? base.get(entry.path);
  if (kind === undefined || (kind === 'folder' && entry.kind === 'folder')) return;
  const owner = existing ? layers[existing.layer]?.where : 'the base system';
  const what = `${printable(entry.path)} is already owned by ${owner}`;
  if (kind === 'folder' || entry.kind === 'folder')
    throw conflict(
      layer,
      `${what}, as a ${kind === 'folder' ? 'directory' : kind === 'link' ? 'symbolic link' : 'file'}`,
      'a directory cannot share its path with a file or a link',
    );
  if (!layer.replace) throw conflict(layer, what, "if that is intended, write 'replace' after the name in the list");
}

/** No parent of a path may be a file or a symbolic link, because the entry would end up elsewhere on the node. */
function rejectNonDirectoryParent(
  path: string,
  layer: Layer,
  claims: ReadonlyMap<string, Claim>,
  layers: readonly Layer[],
  base: ReadonlyMap<string, BaseKind>,
): void {
  for (let slash = path.indexOf('/'); slash > 0; slash = path.indexOf('/', slash + 1)) {
    const part = path.slice(0, slash);
    const claim = claims.get(part);
    const kind = claim?.kind ?? base.get(part);
    if (kind === undefined || kind === 'folder') continue;
    const owner = claim ? layers[claim.layer]?.where : 'the base system';
    const what = kind === 'link' ? 'passes through the link' : 'is below the file';
    throw conflict(layer, `${printable(path)} ${what} ${printable(part)} of ${owner}`, REAL_PATH_HINT);
  }
}

const REAL_PATH_HINT = 'pack it under its real path; bin, sbin, lib and lib64 are links into usr/';

function rejectDanglingHardLink(entry: TarEntry, layer: Layer, i: number, claims: ReadonlyMap<string, Claim>): void {
  const target = claims.get(entry.target ?? '');
  if (target?.layer === i && target.kind === 'file') return;
  throw conflict(
    layer,
    `the hard link ${printable(entry.path)} needs the file ${printable(entry.target ?? '')} earlier in the same tarball`,
  );
}

/** A hard link is written after its file from the same tarball, so nothing may replace that file. */
function rejectReplacedLinkTargets(claims: ReadonlyMap<string, Claim>, layers: readonly Layer[]): void {
  for (const [path, { kind, layer: i, entry: j }] of claims) {
    if (kind !== 'hardlink') continue;
    const layer = layers[i] as Layer;
    const file = layer.entries[j]?.target ?? '';
    const target = claims.get(file);
    if (target?.layer === i && target.entry < j) continue;
    const by = layers[target?.layer ?? i]?.where ?? '';
    throw conflict(
      layer,
      `the hard link ${printable(path)} loses its file ${printable(file)}, which ${by} replaces`,
      'pack the tarball without hard links: tar --hard-dereference',
    );
  }
}

/** Rejects a file or link at a path that an earlier entry uses as a directory. */
function rejectReplacedDirectories(claims: ReadonlyMap<string, Claim>, layers: readonly Layer[]): void {
  for (const [path, claim] of claims) {
    for (let slash = path.indexOf('/'); slash > 0; slash = path.indexOf('/', slash + 1)) {
      const parent = claims.get(path.slice(0, slash));
      if (parent === undefined || parent.kind === 'folder') continue;
      const layer = layers[claim.layer] as Layer;
      throw conflict(
        layer,
        `${printable(path)} passes through ${printable(path.slice(0, slash))}, which is not a directory`,
      );
    }
  }
}

function conflict(layer: Layer, message: string, hint?: string): PlumpError {
  return new PlumpError('PLUMP_PACKAGE', `${layer.where}: ${message}`, hint === undefined ? {} : { hint });
}
