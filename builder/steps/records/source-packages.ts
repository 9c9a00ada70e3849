// Describes Debian and npm packages, and the source packages they were built from, for the manifest.
import type { ManifestPackage } from '#runtime/common/model/manifest.ts';
import type { DebReference } from '../../formats/print-uris.ts';
import { lockedPackages } from '../../host/npm-lock.ts';
import type { AptRoot } from '../../host/apt/apt-root.ts';
import { run } from '../../host/exec.ts';
import type { BundledPackage } from '../programs/bundle-runtime.ts';

/** Describes a Debian package. The source package is read from its control file. */
export async function debianPackage(
  name: string,
  version: string,
  hash: string,
  deb: string,
): Promise<ManifestPackage> {
  const { stdout } = await run('dpkg-deb', ['--field', deb, 'Source', 'Built-Using', 'Architecture']);
  // Example: `Source: linux-signed-amd64 (6.1.192+2)`. The field is absent if the name and version are the same.
  const [, source = name, sourceVersion = version] = /^Source: (\S+)(?: \((\S+)\))?/m.exec(stdout) ?? [];
  // Example: `Built-Using: linux (= 6.1.192-2)`. The signed kernel's own source package contains only signatures.
  const using = /^Built-Using: (.*(?:\n .*)*)/m.exec(stdout)?.[1] ?? '';
  const builtUsing = [...using.matchAll(/([a-z0-9][a-z0-9+.-]+) \(= ([^)\s]+)\)/g)].map(
    ([, from, at]) => `${from} ${at}`,
  );
  const architecture = /^Architecture: (\S+)/m.exec(stdout)?.[1] ?? 'amd64';
  const more = {
    ...(builtUsing.length > 0 ? { builtUsing } : {}),
    ...(architecture === 'amd64' ? {} : { architecture }),
  };
  return { name, version, kind: 'debian', source, sourceVersion, ...more, license: '', hash };
}

/** Describes the named packages of a tool tree, whose files are on the medium. */
export async function loaderPackages(
  apt: AptRoot,
  offered: readonly DebReference[],
  names: readonly string[],
): Promise<ManifestPackage[]> {
  const wanted = offered.filter((deb) => names.includes(deb.name));
  const files = await apt.fetch(wanted);
  return await Promise.all(wanted.map((deb, i) => debianPackage(deb.name, deb.version, deb.hash, files[i] ?? '')));
}

/** npm packages with the hashes of package-lock.json. A copy that npm installed has no lock file, and so no hashes. */
export async function npmPackages(root: string, wanted: readonly BundledPackage[]): Promise<ManifestPackage[]> {
  const locked = await lockedPackages(root);
  return wanted.map(({ name, version, license, folder }) => {
    const hash = locked[folder]?.integrity ?? '';
    return { name, version, kind: 'npm', source: '', sourceVersion: '', license, hash };
  });
}
