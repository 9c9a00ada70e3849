// Reads the setup header of an x86 Linux kernel, as described in the kernel's Documentation/arch/x86/boot.rst.
import { PlumpError } from '#runtime/common/base/errors.ts';

/** The information in the setup header of a bzImage. */
export interface BzImage {
  /** The boot protocol version, such as 0x020f. */
  readonly protocol: number;
  /** The release as `uname -r` prints it, such as 6.1.0-56-amd64. */
  readonly release: string;
  /** The full version line, which adds the builder and the build date. */
  readonly version: string;
  /** Whether it has a 64-bit entry point. */
  readonly is64: boolean;
  /** Whether it has a Secure Boot signature. Only the firmware can decide whether the signer is trusted. */
  readonly signed: boolean;
  /** The compressed kernel. Before protocol 2.08 the header does not locate it, so it is undefined. */
  readonly payload: Uint8Array | undefined;
}

/** The offset at which the longest setup header ends. */
const HEADER_END = 0x268;
const XLF_KERNEL_64 = 1;

/** @throws PlumpError PLUMP_KERNEL naming `where`, if the bytes are not an x86 kernel. */
export function readBzImage(bytes: Uint8Array, where: string): BzImage {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.length < HEADER_END || text(bytes, 0x202, 4) !== 'HdrS' || view.getUint16(0x1fe, true) !== 0xaa55)
    throw notAKernel(where, 'the setup header of a bzImage is missing');
  const protocol = view.getUint16(0x206, true);
  if (protocol < 0x0200) throw notAKernel(where, `boot protocol ${protocol.toString(16)} is older than 2.00`);
  const version = versionLine(bytes, view, where);
  return {
    protocol,
    version,
    release: version.split(' ')[0] ?? '',
    is64: protocol >= 0x020c && (view.getUint16(0x236, true) & XLF_KERNEL_64) !== 0,
    signed: isSigned(bytes, view),
    payload: protocol >= 0x0208 ? payload(bytes, view, where) : undefined,
  };
}

/** A kernel with an EFI stub is also a PE file. It is signed if its security data directory is not empty. */
function isSigned(bytes: Uint8Array, view: DataView): boolean {
  const pe = view.getUint32(0x3c, true);
  if (pe + 176 > bytes.length || text(bytes, pe, 4) !== 'PE') return false;
  const [magic, directories] = [view.getUint16(pe + 24, true), view.getUint32(pe + 132, true)];
  return magic === 0x20b && directories > 4 && view.getUint32(pe + 172, true) > 0;
}

function versionLine(bytes: Uint8Array, view: DataView, where: string): string {
  const offset = view.getUint16(0x20e, true);
  if (offset === 0) throw notAKernel(where, 'its header has no version string');
  const line = text(bytes, offset + 0x200, 256);
  if (!/^\d+\.\d+[\w.+~-]*( |$)/.test(line)) throw notAKernel(where, 'its version line is not readable');
  return line;
}

/** `payload_offset` counts from the protected-mode code, which follows the real-mode sectors. */
function payload(bytes: Uint8Array, view: DataView, where: string): Uint8Array {
  const sectors = view.getUint8(0x1f1) || 4;
  const start = (sectors + 1) * 512 + view.getUint32(0x248, true);
  const length = view.getUint32(0x24c, true);
  if (start + length > bytes.length)
    throw new PlumpError(
      'PLUMP_KERNEL',
      `${where} is truncated: it has ${bytes.length} of at least ${start + length} bytes`,
      {
        hint: 'copy the kernel again',
      },
    );
  return bytes.subarray(start, start + length);
}

function text(bytes: Uint8Array, from: number, maxLength: number): string {
  const part = bytes.subarray(from, from + maxLength);
  const end = part.indexOf(0);
  return Buffer.from(end < 0 ? part : part.subarray(0, end)).toString('latin1');
}

function notAKernel(where: string, reason: string): PlumpError {
  return new PlumpError('PLUMP_KERNEL', `${where} is not a Linux kernel for PCs: ${reason}`, {
    hint: 'give the bzImage that the kernel build leaves in arch/x86/boot/',
  });
}
