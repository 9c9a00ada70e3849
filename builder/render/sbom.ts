// Renders the software bill of materials from the manifest.
import { hash } from 'node:crypto';
import type { Manifest, ManifestPackage } from '#runtime/common/model/manifest.ts';
import { OUTPUTS } from '../plan/arch.ts';

const NO_ASSERTION = 'NOASSERTION';

/** Returns an SPDX 2.3 document as JSON. Its ids, namespace and time derive from the image, so it is reproducible. */
export function renderSbom(manifest: Manifest): string {
  const image = 'SPDXRef-Image';
  const packages = withIds(manifest.packages);
  const contains = packages.map(({ id }) => relation(image, 'CONTAINS', id));
  const head = describeHead(manifest);
  const headHashes = headPackages(manifest).map((pkg) => pkg.hash);
  const document = {
    spdxVersion: 'SPDX-2.3',
    dataLicense: 'CC0-1.0',
    SPDXID: 'SPDXRef-DOCUMENT',
    name: `plumpos-${manifest.image}`,
    documentNamespace: `urn:uuid:${uuid([manifest.image, ...headHashes].join())}`,
    creationInfo: {
      created: new Date(manifest.epoch * 1000).toISOString().replace('.000', ''),
      creators: [`Tool: plumpos-${manifest.version}`],
    },
    packages: [
      imagePackage(manifest, image),
      ...packages.map(({ id, pkg }) => describe(pkg, id, pkg.suite ?? manifest.suite)),
      ...head.packages,
    ],
    relationships: [relation('SPDXRef-DOCUMENT', 'DESCRIBES', image), ...contains, ...head.relationships],
  };
  return `${JSON.stringify(document, null, 1)}\n`;
}

function headPackages({ headCriu, headPackages: own = [], suite }: Manifest): ManifestPackage[] {
  const criu = headCriu?.packages.map((pkg) => ({ ...pkg, suite: headCriu.suite })) ?? [];
  return [...criu, ...own.map((pkg) => ({ ...pkg, suite }))];
}

/** The newer CRIU and dnsmasq are not on the ISO, so the document describes them as the content of a second artifact. */
function describeHead(manifest: Manifest) {
  const packages = headPackages(manifest);
  if (packages.length === 0) return { packages: [], relationships: [] };
  const head = 'SPDXRef-Head';
  const parts = withIds(packages).map(({ id, pkg }) => describe(pkg, `${id}-head`, pkg.suite ?? manifest.suite));
  const archive = { ...imagePackage(manifest, head), name: 'head.tar.zst', primaryPackagePurpose: 'ARCHIVE' };
  return {
    packages: [archive, ...parts],
    relationships: [
      relation('SPDXRef-DOCUMENT', 'DESCRIBES', head),
      ...parts.map(({ SPDXID }) => relation(head, 'CONTAINS', SPDXID)),
    ],
  };
}

function imagePackage(manifest: Manifest, id: string) {
  return {
    SPDXID: id,
    name: OUTPUTS[manifest.arch ?? 'amd64'].iso,
    versionInfo: `${manifest.version} image ${manifest.image}`,
    downloadLocation: NO_ASSERTION,
    filesAnalyzed: false,
    licenseConcluded: NO_ASSERTION,
    licenseDeclared: 'GPL-2.0-or-later',
    copyrightText: NO_ASSERTION,
    primaryPackagePurpose: 'OPERATING-SYSTEM',
  };
}

function describe(pkg: ManifestPackage, id: string, suite: string) {
  const locator = purl(pkg, suite);
  const sum = checksum(pkg.hash);
  return {
    SPDXID: id,
    name: pkg.name,
    versionInfo: pkg.version,
    downloadLocation: NO_ASSERTION,
    filesAnalyzed: false,
    licenseConcluded: NO_ASSERTION,
    licenseDeclared: pkg.license === '' ? NO_ASSERTION : pkg.license,
    copyrightText: NO_ASSERTION,
    ...(pkg.source === '' ? {} : { sourceInfo: `built from the source package ${sourcesOf(pkg).join(', ')}` }),
    ...(sum ? { checksums: [sum] } : {}),
    ...(locator === undefined
      ? {}
      : {
          externalRefs: [{ referenceCategory: 'PACKAGE-MANAGER', referenceType: 'purl', referenceLocator: locator }],
        }),
  };
}

function sourcesOf({ source, sourceVersion, builtUsing = [] }: ManifestPackage): string[] {
  return [`${source} ${sourceVersion}`, ...builtUsing];
}

function purl({ kind, name, version, architecture = 'amd64' }: ManifestPackage, suite: string): string | undefined {
  const encodedVersion = encodeURIComponent(version);
  if (kind === 'debian') return `pkg:deb/debian/${name}@${encodedVersion}?arch=${architecture}&distro=${suite}`;
  if (kind === 'npm') return `pkg:npm/${name.replace('@', '%40')}@${encodedVersion}`;
  return undefined;
}

function checksum(text: string): { algorithm: string; checksumValue: string } | undefined {
  const [, kind, hex] = /^(SHA256|SHA512):([0-9a-f]+)$/i.exec(text) ?? [];
  if (kind !== undefined && hex !== undefined) return { algorithm: kind.toUpperCase(), checksumValue: hex };
  const [, base64] = /^sha512-(\S+)$/.exec(text) ?? [];
  if (base64 === undefined) return undefined;
  return { algorithm: 'SHA512', checksumValue: Buffer.from(base64, 'base64').toString('hex') };
}

/** Names that map to the same SPDX id, such as a_b and a/b, get a numeric suffix. */
function withIds(packages: readonly ManifestPackage[]): { id: string; pkg: ManifestPackage }[] {
  const seen = new Map<string, number>();
  return packages.map((pkg) => {
    const id = spdxId(pkg);
    const count = (seen.get(id) ?? 0) + 1;
    seen.set(id, count);
    return { id: count === 1 ? id : `${id}-${count}`, pkg };
  });
}

/** An SPDX id may contain only letters, digits, dots and dashes. */
function spdxId({ kind, name }: ManifestPackage): string {
  return `SPDXRef-${kind}-${name.replace(/[^A-Za-z0-9.-]+/g, '-').replace(/^-/, '')}`;
}

function relation(from: string, relationshipType: string, to: string) {
  return { spdxElementId: from, relationshipType, relatedSpdxElement: to };
}

/** A name-based UUID (RFC 9562, version 8) derived from what the document describes. */
function uuid(contents: string): string {
  const hex = hash('sha256', `plumpos sbom ${contents}`);
  return [hex.slice(0, 8), hex.slice(8, 12), `8${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`, hex.slice(20, 32)].join(
    '-',
  );
}
