// Finds add-on files that will be in the image but will not work on a node.
import path from 'node:path';
import type { ElfNeeds } from '../formats/elf-needed.ts';
import { printable } from '#runtime/common/base/printable.ts';
import type { TarEntry } from '../formats/tar-entry.ts';
import type { BaseKind, Layer, Owners } from './addon-owners.ts';
import type { Arch } from './arch.ts';
import { linkDestination, mergedPath } from './merged-usr.ts';

/** What a program needs in order to start, or `foreign` if it was built for another CPU or operating system. */
export type Binary = ElfNeeds | Script | 'foreign';

/** The interpreter is a path, or a name that env(1) looks up. */
interface Script {
  readonly runsWith: string;
}

/** A layer together with what was learned from the content of its files. */
export interface InspectedLayer extends Layer {
  readonly binaries: ReadonlyMap<TarEntry, Binary>;
}

/** The loader's built-in search path. A node has no ld.so.cache, so /usr/local/lib is not searched. */
const LIBRARY_DIRECTORIES = ['/usr/lib/x86_64-linux-gnu', '/usr/lib'];
const PROGRAM_DIRECTORIES = ['/usr/local/bin', '/usr/sbin', '/usr/bin'];
/** Interpreters that Debian has in a package of the same name. */
const PACKAGED_INTERPRETER = /^(bash|dash|zsh|tcsh|gawk|perl|python3|ruby)$/;
/** A node mounts other file systems over these directories. */
const MOUNT_POINTS = /^(dev|proc|run|sys)\//;
const MAX_WARNINGS_PER_LAYER = 10;
const MAX_LINK_DEPTH = 40;

/** The libraries in an image that is built with `--suite bookworm`. Sonames do not change within a Debian release. */
const BOOKWORM_LIBRARIES = new Set(
  `ld-linux-x86-64.so.2 libacl.so.1 libatomic.so.1 libbpf.so.1 libbsd.so.0 libc.so.6 libcap.so.2 libcom_err.so.2
  libdl.so.2 libedit.so.2 libelf.so.1 libevent_core-2.1.so.7 libffi.so.8 libgcc_s.so.1 libglib-2.0.so.0
  libgmp.so.10 libgnutls.so.30 libgssapi_krb5.so.2 libhogweed.so.6 libidn2.so.0 libjansson.so.4 libk5crypto.so.3
  libkeyutils.so.1 libkrb5.so.3 libkrb5support.so.0 libm.so.6 libmd.so.0 libmnl.so.0 libnet.so.1 libnettle.so.8
  libnftables.so.1 libnftnl.so.11 libnl-3.so.200 libp11-kit.so.0 libpcre2-8.so.0 libprotobuf-c.so.1
  libpthread.so.0 libresolv.so.2 libseccomp.so.2 libselinux.so.1 libslirp.so.0 libsqlite3.so.0 libstdc++.so.6
  libtasn1.so.6 libtinfo.so.6 libtirpc.so.3 libunistring.so.2 libxtables.so.12 libz.so.1`.split(/\s+/),
);

/** Returns warnings about missing libraries, foreign programs and hidden files. Each problem appears once per layer. */
export function addonWarnings(
  base: ReadonlyMap<string, BaseKind>,
  layers: readonly InspectedLayer[],
  owners: Owners,
  suite: string,
  arch: Arch = 'amd64',
): string[] {
  const image = new ImageFiles(base, layers, owners);
  return layers.flatMap((layer) => {
    const affected = new Map<string, string>();
    for (const entry of layer.entries) {
      if (image.entry(entry.path) !== entry) continue;
      for (const problem of findProblems(entry, layer.binaries.get(entry), image, suite, arch))
        if (!affected.has(problem)) affected.set(problem, entry.path);
    }
    const warnings = [...affected].map(([problem, file]) => `${layer.where}: ${printable(file)} ${problem}`);
    const omitted = warnings.splice(MAX_WARNINGS_PER_LAYER).length;
    return omitted === 0 ? warnings : [...warnings, `${layer.where}: ${omitted} more warnings are not shown`];
  });
}

/** Returns a warning for each interpreter that scripts of the `checked` layers name and that the image lacks. */
export function interpreterWarnings(
  base: ReadonlyMap<string, BaseKind>,
  layers: readonly InspectedLayer[],
  checked: readonly InspectedLayer[],
): string[] {
  const owners: Owners = new Map(
    layers.flatMap(({ entries }, layer) => entries.map((entry, i) => [entry.path, [layer, i] as const] as const)),
  );
  const image = new ImageFiles(base, layers, owners);
  const scripts = checked.flatMap(({ binaries }) =>
    [...binaries].flatMap(([entry, binary]) => {
      if (binary === 'foreign' || !('runsWith' in binary) || image.entry(entry.path) !== entry) return [];
      const candidates = PROGRAM_DIRECTORIES.map((directory) => path.posix.resolve(directory, binary.runsWith));
      if (candidates.some((file) => image.exists(file))) return [];
      return [{ file: printable(`/${entry.path}`), interpreter: printable(binary.runsWith) }];
    }),
  );
  const groups = [...Map.groupBy(scripts, ({ interpreter }) => interpreter)].slice(0, MAX_WARNINGS_PER_LAYER);
  return groups.map(([interpreter, [first, ...more]]) => {
    const name = path.posix.basename(interpreter);
    const fix = PACKAGED_INTERPRETER.test(name) ? `; 'plumpos package add ${name}' adds it` : '';
    const files = `${first?.file}${more.length === 0 ? '' : ` and ${more.length} more`}`;
    return `${files} cannot run: the interpreter ${interpreter} is not in the image${fix}`;
  });
}

function findProblems(
  entry: TarEntry,
  binary: Binary | undefined,
  image: ImageFiles,
  suite: string,
  arch: Arch,
): string[] {
  const mountPoint = MOUNT_POINTS.exec(entry.path)?.[1];
  if (mountPoint !== undefined) return [`will be hidden: a node mounts another file system on /${mountPoint}`];
  if (binary === undefined) return [];
  if (binary === 'foreign') return [`is not a program for ${arch === 'amd64' ? 'x86-64' : '32-bit x86'} Linux`];
  if ('runsWith' in binary) return [];
  if (binary.interpreter !== undefined && !image.exists(binary.interpreter))
    return [`needs the loader ${printable(binary.interpreter)}, which is not in the image; link it statically`];
  const origin = path.posix.dirname(`/${entry.path}`);
  const directories = binary.runPath.map((directory) => directory.replace(/\$ORIGIN|\$\{ORIGIN\}/g, () => origin));
  return binary.needed.flatMap((library) => {
    const candidates = [...directories, ...LIBRARY_DIRECTORIES].map((directory) =>
      path.posix.resolve('/', directory, library),
    );
    if (candidates.some((file) => image.exists(file))) return [];
    const elsewhere = image.findByName(library);
    if (elsewhere === undefined) {
      const alternative =
        suite !== 'bookworm' && BOOKWORM_LIBRARIES.has(library) ? ', or build with --suite bookworm' : '';
      return [`needs ${printable(library)}, which is not in the image; add it to the add-on${alternative}`];
    }
    // A library can rely on the search path of the program that loads it.
    if (binary.interpreter === undefined) return [];
    return [
      `needs /${printable(elsewhere)}, where the loader does not look; move it to /usr/lib or set LD_LIBRARY_PATH`,
    ];
  });
}

/** The paths of the base system with all add-ons installed. */
class ImageFiles {
  readonly #base: ReadonlyMap<string, BaseKind>;
  readonly #entries = new Map<string, TarEntry | undefined>();
  readonly #pathsByName = new Map<string, string>();

  constructor(base: ReadonlyMap<string, BaseKind>, layers: readonly Layer[], owners: Owners) {
    this.#base = base;
    for (const [file, [layer, entry]] of owners) this.#entries.set(file, layers[layer]?.entries[entry]);
    for (const file of owners.keys())
      if (this.exists(`/${file}`)) this.#pathsByName.set(path.posix.basename(file), file);
  }

  entry(file: string): TarEntry | undefined {
    return this.#entries.get(file);
  }

  findByName(name: string): string | undefined {
    return this.#pathsByName.get(name);
  }

  /** Whether an absolute path exists, following the symbolic links of add-ons. */
  exists(absolute: string, depth = 0): boolean {
    const parts = mergedPath(path.posix.resolve('/', absolute).slice(1)).split('/');
    for (let length = 1; length <= parts.length; length++) {
      const link = this.#entries.get(parts.slice(0, length).join('/'));
      if (link?.kind !== 'link') continue;
      const followed = ['', linkDestination(link.path, link.target ?? ''), ...parts.slice(length)].join('/');
      return depth < MAX_LINK_DEPTH && this.exists(followed, depth + 1);
    }
    return this.#entries.has(parts.join('/')) || this.#base.has(parts.join('/'));
  }
}
