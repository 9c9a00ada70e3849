// Looks up the version of the CRIU that the nodes get.
import type { AptRoot } from '../host/apt-root.ts';

/** Returns the upstream version of the suite's criu package, such as 4.1.1. */
export async function imageCriuVersion(apt: AptRoot): Promise<string> {
  const [criu] = await apt.exact(['criu']);
  return criu?.version.replace(/^\d+:|-.*$/g, '') ?? '';
}
