// Checks that a kernel can read what the builder writes. The features that a running node needs are in kernel-needs.ts.
import type { KernelFinding } from '#runtime/common/model/kernel-needs.ts';
import type { KernelConfig } from '../formats/kernel-config.ts';

/** The compression of the root file system. */
export type RootCompression = 'zstd' | 'xz';

/** Returns errors if the kernel cannot decompress the initrd or the root file system. */
export function checkDecompressors(config: KernelConfig, compress: RootCompression): KernelFinding[] {
  const findings: KernelFinding[] = [];
  if (config.has('BLK_DEV_INITRD') && !config.has('RD_ZSTD') && !config.has('RD_GZIP'))
    findings.push(error('initrd', ['RD_GZIP'], 'the initrd cannot be decompressed'));
  const option = `SQUASHFS_${compress.toUpperCase()}`;
  if (config.has('SQUASHFS') && !config.has(option)) {
    const other = compress === 'zstd' ? 'xz' : 'zstd';
    const advice = config.has(`SQUASHFS_${other.toUpperCase()}`) ? `; --compress ${other} would work` : '';
    findings.push(error('root', [option], `the root file system cannot be decompressed${advice}`));
  }
  return findings;
}

/** A built-in file system leaves its name in the kernel's code. */
const ROOT_FILE_SYSTEMS = { SQUASHFS: 'squashfs', OVERLAY_FS: 'overlay' };

/**
 * Checks a kernel that has neither a configuration nor modules by searching its decompressed code. A missing name proves
 * that the file system is not built in; a name that is found proves nothing.
 */
export function checkBuiltInRoot(code: Buffer): KernelFinding[] {
  const missing = Object.entries(ROOT_FILE_SYSTEMS).flatMap(([option, name]) =>
    code.includes(`${name}\0`) ? [] : [option],
  );
  const text = 'the root file system cannot be mounted: no modules were found, and its drivers are not built in';
  return missing.length === 0 ? [] : [error('root', missing, text)];
}

function error(feature: string, options: readonly string[], consequence: string): KernelFinding {
  const missing = options.map((option) => `CONFIG_${option}`);
  return { level: 'error', feature, missing, text: `${consequence} (missing: ${missing.join(', ')})` };
}
