// Packs CPU microcode as the archive that must start an initrd (Linux's Documentation/arch/x86/microcode.rst).
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { type CpioEntry, writeCpio } from '../../formats/cpio.ts';

const VENDORS = [
  { name: 'AuthenticAMD', files: 'amd-ucode/microcode_amd*.bin' },
  { name: 'GenuineIntel', files: 'intel-ucode/*' },
];
/** Intel's CPUs need their update at such an address, and the kernel may load it from its place in the initrd. */
const ALIGNMENT = 16;

/** Returns an uncompressed cpio archive of the microcode in these firmware directories. */
export function earlyMicrocode(directories: readonly string[], epoch: number): Buffer {
  const files = VENDORS.map(({ name, files: pattern }) => ({
    path: `kernel/x86/microcode/${name}.bin`,
    kind: 'file' as const,
    data: concatDistinct(directories.flatMap((directory) => filesIn(directory, pattern))),
  }));
  const withPadding = (bytes: number) => {
    const padding: CpioEntry = { path: 'kernel/padding', kind: 'file', data: new Uint8Array(bytes) };
    return writeCpio([padding, ...files], epoch);
  };
  const offset = withPadding(0).indexOf(files.at(-1)?.data ?? '');
  return withPadding((ALIGNMENT - (offset % ALIGNMENT)) % ALIGNMENT);
}

function filesIn(cwd: string, pattern: string): Buffer[] {
  return globSync(pattern, { cwd })
    .toSorted()
    .map((file) => readFileSync(path.join(cwd, file)));
}

/** An update for several CPU models is packaged once for each. The copies would add 7 MB to the initrd. */
function concatDistinct(files: readonly Buffer[]): Buffer {
  return Buffer.concat(files.filter((file, i) => files.findIndex((other) => other.equals(file)) === i));
}
