// Adds Debian packages to running heads, for the reference tools of a benchmark.
import path from 'node:path';
import { HEAD_PACKAGES } from '#builder/lab/head/packages.ts';
import { openSupplies, resolveOnce } from '#builder/lab/supplies.ts';
import type { LabUnderTest } from '../helpers/lab/lab.ts';

/** Unpacks the packages and their missing dependencies on each head. It runs none of their maintainer scripts. */
export async function unpackPackages(
  lab: LabUnderTest,
  heads: readonly string[],
  packages: readonly string[],
): Promise<void> {
  const supplies = await openSupplies({ env: process.env, signal: AbortSignal.timeout(600_000), notice: () => {} });
  const installed = new Set((await resolveOnce(supplies, HEAD_PACKAGES)).map(({ name }) => name));
  const missing = (await resolveOnce(supplies, packages)).filter(({ name }) => !installed.has(name));
  const debs = await supplies.apt.fetch(missing);
  const unpackOn = async (head: string) => {
    for (const deb of debs) {
      const at = `/root/${path.basename(deb)}`;
      await lab.ok('copy', deb, `${head}:${at}`);
      // dpkg -x would replace the symbolic links /bin and /lib with directories.
      await lab.on(head, 'sh', '-c', `dpkg-deb --fsys-tarfile ${at} | tar -x --keep-directory-symlink -C /`);
    }
    await lab.on(head, 'ldconfig');
  };
  await Promise.all(heads.map(unpackOn));
}
