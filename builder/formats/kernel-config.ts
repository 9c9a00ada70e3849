// Reads a kernel's configuration from a .config file or from the copy that is embedded in the kernel.
import { gunzipSync, zstdDecompressSync } from 'node:zlib';

/** Maps option names without `CONFIG_` to `y`, `m` or another value. Options that are not set are absent. */
export type KernelConfig = ReadonlyMap<string, string>;

/** Parses a `.config`. Other lines are skipped, as the kernel's build system does. */
export function parseKernelConfig(text: string): KernelConfig {
  const config = new Map<string, string>();
  for (const line of text.split(/\r?\n/)) {
    const found = /^CONFIG_([A-Z0-9a-z_]+)=(.*)$/.exec(line);
    if (found) config.set(found[1] as string, (found[2] as string).trim());
  }
  return config;
}

/** Detects the compression of a kernel's payload from its first bytes. Returns undefined for other formats. */
export function payloadFormat(payload: Uint8Array): 'gzip' | 'zstd' | 'xz' | undefined {
  const magic = Buffer.from(payload.subarray(0, 6)).toString('hex');
  if (magic.startsWith('1f8b')) return 'gzip';
  if (magic.startsWith('28b52ffd')) return 'zstd';
  return magic === 'fd377a585a00' ? 'xz' : undefined;
}

/** No real kernel is larger, so this limit only stops decompression bombs. */
const MAX_KERNEL_BYTES = 512 * 1024 * 1024;

/**
 * Decompresses a gzip or zstd payload. Returns undefined for other formats and for damaged data. The last four bytes
 * hold the uncompressed length and are cut off, because both decoders would treat them as trailing garbage.
 */
export function unpackPayload(payload: Uint8Array): Buffer | undefined {
  const unpack = { gzip: gunzipSync, zstd: zstdDecompressSync, xz: undefined }[payloadFormat(payload) ?? 'xz'];
  try {
    return unpack?.(payload.subarray(0, -4), { maxOutputLength: MAX_KERNEL_BYTES });
  } catch {
    return undefined;
  }
}

const START = Buffer.from('IKCFG_ST\x1f\x8b', 'latin1');
const END = Buffer.from('IKCFG_ED', 'latin1');

/** Returns the configuration in a decompressed kernel, or undefined unless it was built with CONFIG_IKCONFIG=y. */
export function embeddedConfig(kernel: Buffer): KernelConfig | undefined {
  const start = kernel.indexOf(START);
  const end = start < 0 ? -1 : kernel.indexOf(END, start);
  if (end < 0) return undefined;
  try {
    const text = gunzipSync(kernel.subarray(start + 8, end), { maxOutputLength: 4 * 1024 * 1024 }).toString('utf8');
    return parseKernelConfig(text);
  } catch {
    return undefined;
  }
}
