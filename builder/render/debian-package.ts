// Renders the texts that describe plumpos.deb: its control file, changelog and copyright file.

/** Each user builds the package, so there is no address to write to. */
const MAINTAINER = 'PlumpOS builder <plumpos@example.org>';

/** The package has its own loader and libraries, so it needs only Debian's essential packages. */
export function debianControl(version: string, kibibytes: number): string {
  return `Package: plumpos
Version: ${version}
Architecture: amd64
Maintainer: ${MAINTAINER}
Installed-Size: ${kibibytes}
Suggests: bash-completion
Section: admin
Priority: optional
Description: head of a cluster whose programs migrate between PCs
 PlumpOS turns spare PCs into one cluster. Programs start on any of them, and
 move while they run.
 .
 This package has the programs with which an ordinary PC joins such a cluster.
 It contains no key, and starts nothing before 'sudo plumpos join'.
`;
}

/** @param epoch the time of the build's files, in seconds since 1970 */
export function debianChangelog(version: string, epoch: number): string {
  return `plumpos (${version}) unstable; urgency=medium

  * Built by 'plumpos build'. CHANGELOG.md in the source lists the changes.

 -- ${MAINTAINER}  ${new Date(epoch * 1000).toUTCString().replace('GMT', '+0000')}
`;
}

export function debianCopyright(): string {
  return `Copyright (C) 2026 the authors of PlumpOS

PlumpOS is free software: you can redistribute it and modify it under the terms
of the GNU General Public License, version 2 or any later version. The licence
is in /usr/share/common-licenses/GPL-2.

This package also contains Node.js, npm packages, and programs and libraries of
Debian. Their licences are in these directories:

  /usr/share/doc/plumpos/licenses
  /usr/lib/plumpos/licenses
  /usr/lib/plumpos/*/licenses

The build's manifest.json lists their versions, and 'plumpos build --sources'
fetches Debian's source packages.
`;
}
