// Determines the Debian source packages that correspond to the binaries in an image.
import type { ManifestPackage } from '#runtime/common/model/manifest.ts';

/** A source package. `of` lists the image's packages that were built from it. */
export interface WantedSource {
  readonly name: string;
  readonly version: string;
  readonly of: readonly string[];
}

/** These packages of non-free-firmware have no source code, only the same binary files. The first takes over 300 MB. */
const BINARY_ONLY = new Set(['firmware-nonfree', 'amd64-microcode', 'intel-microcode']);

/** Returns the sorted source packages of an image, including those named in Built-Using fields. */
export function wantedSources(packages: readonly ManifestPackage[]): WantedSource[] {
  const found = new Map<string, string[]>();
  for (const binary of packages) {
    if (binary.kind !== 'debian' || BINARY_ONLY.has(binary.source)) continue;
    for (const source of [`${binary.source} ${binary.sourceVersion}`, ...(binary.builtUsing ?? [])])
      found.set(source, [...(found.get(source) ?? []), binary.name]);
  }
  return [...found]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([source, of]) => {
      const [name = '', version = ''] = source.split(' ');
      return { name, version, of: [...new Set(of)].toSorted() };
    });
}
