// Builds CRIU's zdtm tests from Debian's source package. Each is a small program that checks one kind of kernel state.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import pLimit from 'p-limit';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { StepCache } from '#builder/cache/step-cache.ts';
import { openTools } from '#builder/host/open-tools.ts';
import { compileC } from './compile-c.ts';
import { upstreamTarball } from './upstream-tarball.ts';

const START = path.resolve(import.meta.dirname, '../fixtures/capture/zdtm-start.c');
const LIBRARY = ['lib/datagen', 'lib/msg', 'lib/parseargs', 'lib/lock', 'lib/streamutil', 'static/get_smaps_bits'];
const FLAGS = ['-w', '-D_GNU_SOURCE', '-D_LARGEFILE64_SOURCE', '-I', 'lib', '-iquote', 'lib/arch/x86/include'];

/** Returns a cached directory with `programs/NAME`, its arguments in `programs/NAME.args`, and all as `programs.tar`. */
export async function zdtmPrograms(names: readonly string[]): Promise<string> {
  const tarball = await upstreamTarball('criu', 'trixie');
  const inputs = { tarball, names, FLAGS, LIBRARY, start: readFileSync(START, 'utf8') };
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
    await pLimit(2).map(names, async (name) => {
      await compileC(path.join(programs, name), [`static/${name}.c`, 'library.c'], { cwd, flags: FLAGS });
      const required = readFileSync(path.join(cwd, `static/${name}.c`), 'utf8').matchAll(
        /^TEST_OPTION\((\w+), string, .*, 1\)/gm,
      );
      writeFileSync(
        path.join(programs, `${name}.args`),
        [...required].map(([, option]) => `--${option}=${option}`).join(' '),
      );
    });
    await execa('tar', ['-cf', 'programs.tar', 'programs'], { cwd: out });
    rmSync(source, { recursive: true });
  });
  return folder;
}
