// Collects a kernel's modules from an archive or a directory into lib/modules/RELEASE of a scratch directory.
import { createReadStream, createWriteStream, readdirSync, statSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { decodeText } from '#runtime/common/base/decode-text.ts';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { MODULE_FILE, moduleName } from '../../formats/kernel-module.ts';
import { readTar } from '../../formats/tarball.ts';

/** An archive may start at any directory above the release's, or at the release's. */
const BELOW_RELEASE = /^(?:.*?\/)??(?:modules\/|^)(\d+\.\d+[^/]*)\/(.+)$/;
/** An archive that was packed inside the release's directory. The modules' vermagic is checked later. */
const WITHOUT_RELEASE = /^(?:modules\/)?((?:kernel|extra|updates)\/.+|modules\.[a-z.]+)$/;
const DEPMOD_INPUT = /^modules\.(order|builtin|builtin\.modinfo)$/;
/** A split kernel has these two files among its modules. */
const BOOT = /^(?:boot\/(?:vmlinuz|config)-[^/]+|(?:usr\/)?lib\/modules\/[^/]+\/(?:vmlinuz|config))$/;
const LICENCE = /^usr\/share\/doc\/(linux-(?:image|base)-[^/]+)\/copyright$/;
/** Of several modules with one name, the one in the earliest of these directories is used. */
const SEARCH_ORDER = [/^updates\//, /^extra\//, /^(?!kernel\/)/, /^kernel\//];

/** What an archive contained. */
export interface UnpackedKernel {
  /** The releases for which it has modules, including those that were not unpacked. */
  readonly releases: readonly string[];
  /** The kernel's image and configuration, relative to the scratch directory. */
  readonly boot: readonly string[];
  /** The package whose licence text was unpacked as usr/share/doc/NAME/copyright. */
  readonly licence: string | undefined;
}

/**
 * Unpacks the modules, depmod's input files, the image and the licence from a module archive or a .deb.
 * @param release if given, the modules of other releases are skipped.
 * @throws PlumpError PLUMP_KERNEL for an archive that is damaged, truncated or unsafe.
 */
export async function unpackKernel(
  stream: Readable,
  where: string,
  scratch: string,
  release?: string,
): Promise<UnpackedKernel> {
  const releases = new Set<string>();
  const boot: string[] = [];
  let licence: string | undefined;
  try {
    for await (const item of readTar(stream, where)) {
      if (item.entry.kind !== 'file') continue;
      const file = item.entry.path;
      const [, itsRelease = release, inside = WITHOUT_RELEASE.exec(file)?.[1]] = BELOW_RELEASE.exec(file) ?? [];
      let target = file;
      if (itsRelease !== undefined && inside !== undefined && isWanted(inside)) {
        releases.add(itsRelease);
        if (itsRelease !== (release ?? itsRelease)) continue;
        target = `lib/modules/${itsRelease}/${inside}`;
      } else if (BOOT.test(file)) boot.push(file);
      else if (LICENCE.test(file)) licence = LICENCE.exec(file)?.[1];
      else continue;
      await store(item.content(), path.join(scratch, target), `${where}: ${file}`);
    }
  } catch (error) {
    throw asKernelError(error);
  }
  return { releases: [...releases], boot, licence };
}

/** Lists the modules and depmod's input files in the equivalent of `lib/modules/RELEASE`, sorted and relative to it. */
export function listModuleFiles(directory: string, below = ''): string[] {
  return readdirSync(path.join(directory, below), { withFileTypes: true })
    .flatMap((entry) => {
      const file = path.join(below, entry.name);
      if (entry.isDirectory()) return file === 'build' || file === 'source' ? [] : listModuleFiles(directory, file);
      return isWanted(file) && statSync(path.join(directory, file), { throwIfNoEntry: false })?.isFile() ? [file] : [];
    })
    .toSorted();
}

/** Copies `files` from one module directory to another, in the form that {@link unpackKernel} gives them. */
export async function copyModules(from: string, files: readonly string[], to: string): Promise<void> {
  for (const file of files)
    await store(createReadStream(path.join(from, file)), path.join(to, file), path.join(from, file));
}

/**
 * Deletes every module that another one of the same name overrides. depmod would decide this by the build machine's
 * /etc/depmod.d, which must not affect the image.
 * @returns the path below `kernel/` of each in-tree module that was overridden, by module name.
 */
export async function removeOverridden(directory: string): Promise<Map<string, string>> {
  const rank = (file: string) => SEARCH_ORDER.findIndex((pattern) => pattern.test(file));
  const modules = listModuleFiles(directory).filter((file) => MODULE_FILE.test(file));
  const seen = new Set<string>();
  const overridden = new Map<string, string>();
  for (const file of modules.toSorted((a, b) => rank(a) - rank(b))) {
    const name = moduleName(file);
    if (seen.has(name)) {
      await rm(path.join(directory, file));
      if (file.startsWith('kernel/')) overridden.set(name, file);
    }
    seen.add(name);
  }
  return overridden;
}

/** `build` and `source` lead to the source tree, `weak-updates` to other releases, and `._` files are from macOS. */
function isWanted(file: string): boolean {
  return DEPMOD_INPUT.test(file) || (MODULE_FILE.test(file) && !/^(build|source|weak-updates)\/|(^|\/)\._/.test(file));
}

/** Decompresses gzip and zstd modules, which keeps their signatures, and converts text files to LF line ends. */
async function store(content: Readable, target: string, where: string): Promise<void> {
  await mkdir(path.dirname(target), { recursive: true });
  if (/\/modules\.(order|builtin)$/.test(target)) return await writeFile(target, decodeText(await buffer(content)));
  const compression = MODULE_FILE.exec(target)?.[2];
  if (compression !== 'gz' && compression !== 'zst') return await pipeline(content, createWriteStream(target));
  const bytes = await buffer(content);
  let plain: Buffer;
  try {
    plain = compression === 'gz' ? gunzipSync(bytes) : zstdDecompressSync(bytes);
  } catch (cause) {
    throw new PlumpError('PLUMP_KERNEL', `${where} is damaged`, { cause });
  }
  await writeFile(target.replace(/\.(gz|zst)$/, ''), plain);
}

/** The tar reader reports problems as add-on errors. Here they need the kernel's error code. */
function asKernelError(error: unknown): unknown {
  if (!(error instanceof PlumpError) || error.code !== 'PLUMP_PACKAGE') return error;
  return new PlumpError('PLUMP_KERNEL', messageOf(error), {
    cause: error,
    hint: error.hint ?? 'create or copy the archive again',
  });
}
