// Builds CRIU's zdtm tests from Debian's source package. Each is a small program that checks one kind of kernel state.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import pLimit from 'p-limit';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { StepCache } from '#builder/cache/step-cache.ts';
import { openTools } from '#builder/host/open-tools.ts';
import { compileC } from '../system/compile-c.ts';
import { upstreamTarball } from '../builder/upstream-tarball.ts';

const START = path.resolve(import.meta.dirname, '../../fixtures/capture/zdtm-start.c');
const LIBRARY = [
  ...'datagen msg parseargs lock streamutil file fs mem unix'.split(' ').map((name) => `lib/${name}`),
  'static/get_smaps_bits',
];
const FLAGS = ['-w', '-D_GNU_SOURCE', '-D_LARGEFILE64_SOURCE', '-I', 'lib', '-iquote', 'lib/arch/x86/include'];
/** For the tests whose required options are not simply all names in their source. */
const OPTIONS: Readonly<Record<string, readonly string[]>> = {
  umask00: ['--mask=0345'],
  unlink_fstat00: ['--filename=filename'],
};

/** Returns a cached directory with `programs/NAME`, its arguments in `programs/NAME.args`, and all as `programs.tar`. */
export async function zdtmPrograms(names: readonly string[]): Promise<string> {
  const tarball = await upstreamTarball('criu', 'trixie');
  const inputs = { tarball, names, FLAGS, LIBRARY, OPTIONS, start: readFileSync(START, 'utf8') };
  const { folder } = await new StepCache(cacheFolder(process.env)).result('zdtm', inputs, async (out) => {
    const [source, programs] = [path.join(out, 'source'), path.join(out, 'programs')];
    const tools = await openTools('image', { env: process.env, notice: () => {} });
    const { file, args } = tools.command('xz');
    mkdirSync(source);
    await execa(file, [...args, '-dc', tarball], { buffer: false }).pipe('tar', [
      '-x',
      '--strip-components=1',
      '-C',
      source,
    ]);
    const cwd = path.join(source, 'test/zdtm');
    // One translation unit compiles faster than several.
    writeFileSync(
      path.join(cwd, 'library.c'),
      [...LIBRARY.map((name) => `${name}.c`), START].map((part) => `#include "${part}"\n`).join(''),
    );
    const makefile = readFileSync(path.join(cwd, 'static/Makefile'), 'utf8');
    await pLimit(2).map(names, async (name) => {
      const flags = [...FLAGS, ...definesOf(name, makefile)];
      const text = readFileSync(path.join(cwd, `static/${name}.c`), 'utf8');
      const helpers = text.includes('ofd_file_locks.h') ? ['static/ofd_file_locks.c'] : [];
      await compileC(path.join(programs, name), [`static/${name}.c`, 'library.c', ...helpers], { cwd, flags });
      const required = text.matchAll(/^TEST_OPTION\((\w+), string, .*, 1\)/gm);
      writeFileSync(
        path.join(programs, `${name}.args`),
        (OPTIONS[name] ?? [...required].map(([, option]) => `--${option}=${option}`)).join(' '),
      );
    });
    await execa('tar', ['-cf', 'programs.tar', 'programs'], { cwd: out });
    rmSync(source, { recursive: true });
  });
  return folder;
}

/** Some tests are another test's source with a macro. */
function definesOf(name: string, makefile: string): string[] {
  return makefile.split('\n').flatMap((line) => (line.startsWith(`${name}:`) ? (line.match(/-D\S+/g) ?? []) : []));
}
