// Compiles busybox, ip, ss and wg for the 586 from Debian's source packages.
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import type { StepCache, StepResult } from '../../cache/step-cache.ts';
import { CROSS_SUITE, type CrossOptions, type CrossTools } from '../../host/cross-tools.ts';
import { type DebianSource, debianSource } from '../../host/apt/debian-source.ts';

/** How one source package is compiled. */
interface Recipe {
  readonly name: string;
  readonly suite: string;
  /** The files to write into the source tree first, by path. */
  readonly files: (tree: string) => Promise<Record<string, string>>;
  /** The arguments of each run of make. */
  readonly makes: readonly (readonly string[])[];
  /** The paths of the finished programs in the source tree. */
  readonly programs: readonly string[];
}

/** A source package and the directory that contains its programs. */
export interface CompiledSource extends StepResult {
  readonly source: DebianSource;
  readonly programs: readonly string[];
}

/** musl lacks the GNU regular expression functions that these options of busybox need. */
const BUSYBOX_WITHOUT = /^CONFIG_(EXTRA_COMPAT|FEATURE_VI_REGEX_SEARCH)=y$/gm;
const BUSYBOX_MAKE = ['CROSS_COMPILE=i686-linux-gnu-', 'CC=i586-cc', 'HOSTCC=host-cc', 'SKIP_STRIP=y'];

/** What iproute2's configure script would write for musl, without any optional library. */
const IPROUTE_CONFIG = `CC := i586-cc
AR := i686-linux-gnu-ar
YACC := bison
CFLAGS += -DHAVE_SETNS -DHAVE_HANDLE_AT -ffunction-sections -fdata-sections -fstack-protector-strong
LDFLAGS += -Wl,--gc-sections
%.o: %.c
\t$(CC) $(CFLAGS) $(EXTRA_CFLAGS) $(CPPFLAGS) -c -o $@ $<
`;

const RECIPES: readonly Recipe[] = [
  {
    name: 'busybox',
    suite: CROSS_SUITE,
    // Debian's configuration of busybox-static gives both images the same applets.
    files: async (tree) => {
      const config = await readFile(path.join(tree, 'debian/config/pkg/static'), 'utf8');
      return { '.config': config.replace(BUSYBOX_WITHOUT, '# CONFIG_$1 is not set') };
    },
    makes: [
      [...BUSYBOX_MAKE, 'oldconfig'],
      [...BUSYBOX_MAKE, 'busybox'],
    ],
    programs: ['busybox'],
  },
  {
    name: 'iproute2',
    suite: CROSS_SUITE,
    files: async () => ({ 'config.mk': IPROUTE_CONFIG }),
    makes: [['SUBDIRS=lib ip misc', 'SHARED_LIBS=n', 'CCOPTS=-Os', 'TARGETS=$(if $(SSOBJ),ss,ip)']],
    programs: ['ip/ip', 'misc/ss'],
  },
  {
    name: 'wireguard',
    // Both suites have the same upstream version, and Debian 13 is supported for longer.
    suite: 'trixie',
    files: async () => ({}),
    makes: [['-C', 'src', 'CC=i586-cc', 'wg']],
    programs: ['src/wg'],
  },
];

/** Returns the static programs of each source package. Each package is a cache entry of its own. */
export async function compileUserland(
  cache: StepCache,
  cross: CrossTools,
  options: CrossOptions,
): Promise<CompiledSource[]> {
  const compiled: CompiledSource[] = [];
  for (const recipe of RECIPES) {
    const source = await debianSource(cross, options, recipe.name, recipe.suite);
    const files = await recipe.files(source.folder);
    const inputs = { source: source.hash, compiler: cross.versions, recipe: JSON.stringify([files, recipe.makes]) };
    const result = await cache.result(`${recipe.name}-i586`, inputs, async (out) => {
      options.notice(`compiling ${source.name} ${source.version}`);
      const tree = path.join(out, 'tree');
      // Keep the times of the files, so that make does not regenerate what the package ships.
      await cross.run('cp', ['-a', source.folder, tree]);
      for (const [file, text] of Object.entries(files)) await writeFile(path.join(tree, file), text);
      await compile(cross, recipe, tree, out);
      await rm(tree, { recursive: true });
    });
    compiled.push({ ...result, source, programs: recipe.programs.map((program) => path.basename(program)) });
  }
  return compiled;
}

async function compile(cross: CrossTools, recipe: Recipe, tree: string, out: string): Promise<void> {
  // The first variable keeps the time of the build out of busybox.
  const env = { KCONFIG_NOTIMESTAMP: '1', SOURCE_DATE_EPOCH: '0' };
  for (const args of recipe.makes)
    await cross.run('make', ['-s', `-j${availableParallelism()}`, ...args], { cwd: tree, env });
  for (const program of recipe.programs) {
    const target = path.join(out, path.basename(program));
    await copyFile(path.join(tree, program), target);
    await cross.run('i686-linux-gnu-strip', [target]);
  }
}
