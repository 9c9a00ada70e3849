// Finds the other packages of a kernel that Debian has split into several, as it does in its backports.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** Captures what the file names of all packages of one kernel share: release, version and architecture. */
const PACKAGE_FILE = /^linux-(?:image|binary-unsigned|binary|base|modules)-(\d[^_]*_.+\.deb)$/;

/** What to do if a package of a split kernel is missing. */
export const SPLIT_KERNEL_HINT =
  'a recent Debian kernel needs linux-base-RELEASE, linux-binary-RELEASE and linux-modules-RELEASE in one directory (docs/reference/image.md)';

/**
 * Returns the packages that make up the kernel of `deb`, from the one with its image to the one with its modules. For
 * a kernel that is not split, that is `deb` alone.
 * @throws PlumpError PLUMP_KERNEL if a package of a split kernel is not in the directory of `deb`.
 */
export function kernelDebs(deb: string): string[] {
  const shared = PACKAGE_FILE.exec(path.basename(deb))?.[1];
  if (shared === undefined) return [deb];
  const sibling = (part: string) => path.join(path.dirname(deb), `linux-${part}-${shared}`);
  const binaries = [sibling('binary'), sibling('binary-unsigned')];
  const binary = binaries.includes(deb) ? deb : binaries.find((file) => existsSync(file));
  if (binary === undefined) return [deb];
  const debs = [binary, sibling('base'), sibling('modules')];
  const missing = debs.filter((file) => !existsSync(file)).map((file) => path.basename(file));
  if (missing.length === 0) return debs;
  throw new PlumpError('PLUMP_KERNEL', `${deb} is only a part of a kernel; missing beside it: ${missing.join(', ')}`, {
    hint: SPLIT_KERNEL_HINT,
  });
}
