// Validates the SPDX document (the software bill of materials) of a build.

import type { ExecutionContext } from 'ava';
import type { ManifestPackage } from '#runtime/common/model/manifest.ts';

/** The fields of an SPDX 2.3 document that the tests read. */
export interface Spdx {
  readonly spdxVersion: string;
  readonly dataLicense: string;
  readonly SPDXID: string;
  readonly documentNamespace: string;
  readonly creationInfo: { readonly created: string; readonly creators: readonly string[] };
  readonly packages: readonly {
    readonly SPDXID: string;
    readonly name: string;
    readonly versionInfo: string;
    readonly downloadLocation: string;
    readonly licenseConcluded: string;
    readonly licenseDeclared: string;
    readonly copyrightText: string;
    readonly checksums?: readonly { readonly algorithm: string; readonly checksumValue: string }[];
    readonly externalRefs?: readonly { readonly referenceLocator: string }[];
  }[];
  readonly relationships: readonly { readonly relationshipType: string; readonly relatedSpdxElement: string }[];
}

/** Asserts that the document is valid SPDX 2.3 (clauses 6, 7 and 11) and lists exactly these packages. */
export function checkSpdx(t: ExecutionContext, sbom: Spdx, packages: readonly ManifestPackage[]): void {
  t.is(sbom.spdxVersion, 'SPDX-2.3');
  t.is(sbom.dataLicense, 'CC0-1.0');
  t.is(sbom.SPDXID, 'SPDXRef-DOCUMENT');
  t.regex(sbom.documentNamespace, /^urn:uuid:[0-9a-f-]{36}$/);
  t.regex(sbom.creationInfo.created, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/);
  t.regex(sbom.creationInfo.creators[0] ?? '', /^Tool: plumpos-/);
  const ids = new Set(sbom.packages.map((entry) => entry.SPDXID));
  t.is(ids.size, sbom.packages.length, 'package IDs are unique');
  for (const entry of sbom.packages) {
    t.regex(entry.SPDXID, /^SPDXRef-[A-Za-z0-9.-]+$/);
    for (const field of ['name', 'downloadLocation', 'licenseConcluded', 'licenseDeclared', 'copyrightText'] as const)
      t.is(typeof entry[field], 'string', `${entry.name}: ${field}`);
    for (const { algorithm, checksumValue } of entry.checksums ?? [])
      t.is(checksumValue.length, algorithm === 'SHA512' ? 128 : 64, entry.name);
  }
  // The archive for heads has its own copies of some packages.
  const inImage = sbom.packages.filter((entry) => !entry.SPDXID.endsWith('-head'));
  for (const { name, version, kind, suite = 'trixie' } of packages) {
    const found = inImage
      .filter((entry) => entry.name === name && entry.versionInfo === version)
      .filter((entry) => kind !== 'debian' || entry.externalRefs?.[0]?.referenceLocator.endsWith(`&distro=${suite}`));
    t.is(found.length, 1, `${name} ${version}`);
    const locator = found[0]?.externalRefs?.[0]?.referenceLocator;
    if (kind === 'debian') t.regex(locator ?? '', /^pkg:deb\/debian\/.+@.+\?arch=(amd64|all)&distro=[a-z-]+$/);
    if (kind === 'npm') t.regex(locator ?? '', /^pkg:npm\/.+@.+$/);
  }
  t.deepEqual(
    new Set(
      sbom.relationships
        .filter((entry) => entry.relationshipType === 'CONTAINS')
        .map((entry) => entry.relatedSpdxElement),
    ),
    new Set([...ids].filter((id) => id !== 'SPDXRef-Image' && id !== 'SPDXRef-Head')),
  );
}
