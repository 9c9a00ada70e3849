// Looks into the files of an add-on to recognise macOS metadata and to learn what its programs need.
import type { Readable } from 'node:stream';
import { readElfNeeds } from '../formats/elf-needed.ts';
import type { TarEntry } from '../formats/tar-entry.ts';
import type { Binary } from '../plan/addon-warnings.ts';
import type { Arch } from '../plan/arch.ts';

/** An ELF file is parsed in memory, so the libraries of a larger one are not checked. */
const MAX_ELF_BYTES = 512 * 1024 * 1024;
const HEAD_BYTES = 20;
/** These patterns match the hexadecimal form of a file's first bytes. */
const APPLE_DOUBLE = /^00051607/;
const ELF = /^7f454c46/;
const NATIVE_ELF = { amd64: /^7f454c460201.{24}3e00/, i586: /^7f454c460101.{24}0300/ } as const;
const MACH_O = /^c[ef]faedfe/;
/** The kernel reads only this much of a script's first line. */
const MAX_SHEBANG_BYTES = 256;

/** Whether macOS added this path to a directory or an archive, whatever its content is. */
export function isMacMetadataPath(file: string): boolean {
  return /(^|\/)(\.DS_Store$|__MACOSX(\/|$))/.test(file);
}

/** Classifies a regular file. `open` is called only if the name or mode suggests that the content matters. */
export async function inspectContent(
  entry: TarEntry,
  open: () => Readable,
  arch: Arch = 'amd64',
): Promise<Binary | 'mac metadata' | undefined> {
  const hasAppleName = /(^|\/)\._[^/]*$/.test(entry.path);
  const isExecutable = (entry.mode & 0o111) !== 0;
  if (entry.kind !== 'file' || !(hasAppleName || isExecutable || /\.so(\.[\d.]+)?$/.test(entry.path))) return undefined;
  const chunks: Buffer[] = [];
  let head = '';
  let start = '';
  for await (const chunk of open() as AsyncIterable<Buffer>) {
    if (start.length < MAX_SHEBANG_BYTES) start += chunk.toString('latin1', 0, MAX_SHEBANG_BYTES);
    if (head.length < 2 * HEAD_BYTES) head += chunk.toString('hex', 0, HEAD_BYTES);
    else if (!NATIVE_ELF[arch].test(head) || entry.size > MAX_ELF_BYTES) continue;
    chunks.push(chunk);
  }
  if (hasAppleName && APPLE_DOUBLE.test(head)) return 'mac metadata';
  if (NATIVE_ELF[arch].test(head)) return entry.size > MAX_ELF_BYTES ? undefined : readElfNeeds(Buffer.concat(chunks));
  if (isExecutable && start.startsWith('#!')) return interpreterOf(start);
  // Firmware is often an ELF file for the device's own processor.
  return (ELF.test(head) || MACH_O.test(head)) && !entry.path.includes('lib/firmware/') ? 'foreign' : undefined;
}

/** Like the kernel, this takes a carriage return for a part of the name. */
function interpreterOf(script: string): Binary | undefined {
  const [program, ...args] =
    script
      .slice('#!'.length)
      .split('\n')[0]
      ?.match(/[^ \t]+/g) ?? [];
  const runsWith = program?.endsWith('/env') ? args.find((word) => !/^-|=/.test(word)) : program;
  return runsWith === undefined ? undefined : { runsWith };
}
