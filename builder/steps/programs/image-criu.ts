// Looks up the version of the CRIU that every image has.
import type { AptRoot } from '../../host/apt/apt-root.ts';

/** Returns the upstream version of the suite's criu package, such as 4.1.1. */
export async function imageCriuVersion(apt: AptRoot): Promise<string> {
  const [criu] = await apt.exact(['criu']);
  return upstreamVersion(criu?.version ?? '');
}

/** Removes Debian's epoch and revision from a package's version. */
export function upstreamVersion(version: string): string {
  return version.replace(/^\d+:|-.*$/g, '');
}
