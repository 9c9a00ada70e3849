// Compiles the kernel of the 32-bit image from Debian's linux-source package.
import { existsSync, globSync } from 'node:fs';
import { appendFile, copyFile, mkdir, readFile, rename, rm, utimes, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { requireSpace } from '../../cache/free-space.ts';
import { lock } from '../../cache/lock.ts';
import type { StepCache, StepResult } from '../../cache/step-cache.ts';
import { touch } from '../../cache/touch.ts';
import type { DebReference } from '../../formats/print-uris.ts';
import type { CrossOptions, CrossTools } from '../../host/cross-tools.ts';
import { run } from '../../host/exec.ts';

export const KERNEL_SOURCE = 'linux-source-6.1';

const MAKE_ARGUMENTS = ['-s', 'ARCH=i386', 'CROSS_COMPILE=i686-linux-gnu-', 'HOSTCC=host-cc'];

/** The kernel records who built it and when. Fixed values make the result reproducible. */
const BUILD_IDENTITY = {
  KBUILD_BUILD_USER: 'plumpos',
  KBUILD_BUILD_HOST: 'plumpos',
  KBUILD_BUILD_VERSION: '1',
  KBUILD_BUILD_TIMESTAMP: 'Thu Jan  1 00:00:00 UTC 2026',
};

/** About how many object files the configuration produces. It only scales the progress messages. */
const EXPECTED_OBJECTS = 1820;
const PROGRESS_INTERVAL_MS = 30_000;
/** The disk space for the source, its archive and the object files. */
const TREE_MB = 2000;

/**
 * Compiles the kernel with the options of `configFile`. The object files stay in the cache for a few days, so an
 * interrupted build continues where it stopped, and a changed configuration compiles only what it affects.
 * @returns a directory with bzImage, config and lib/modules.
 */
export async function compileKernel(
  cache: StepCache,
  cross: CrossTools,
  configFile: string,
  options: CrossOptions,
): Promise<StepResult> {
  const [source] = (await cross.apt.exact([KERNEL_SOURCE])) as [DebReference];
  const settings = settingsOf(await readFile(configFile, 'utf8'));
  const compiler = cross.versions.filter((version) => !version.startsWith('musl'));
  return await cache.result('linux-i586', { source: source.version, compiler, settings }, async (out) => {
    const objects = path.join(options.cache, 'objects');
    await mkdir(objects, { recursive: true });
    await using _lock = await lock(path.join(objects, 'linux.lock'), options);
    const tree = path.join(objects, `linux-${source.hash.slice(-16)}`);
    if (!existsSync(tree)) await unpackKernel(cross, source, tree, options);
    await touch([tree]);
    const make = (...args: string[]) =>
      cross.run('make', [...MAKE_ARGUMENTS, ...args], { cwd: tree, env: BUILD_IDENTITY });
    await configure(tree, settings, make);
    options.notice(`compiling Linux ${source.version} for the 586, which takes about 15 CPU-minutes once`);
    const timer = setInterval(() => options.notice(`compiling Linux: ${percentDone(tree)} %`), PROGRESS_INTERVAL_MS);
    await make(`-j${availableParallelism()}`, 'bzImage', 'modules').finally(() => clearInterval(timer));
    // The builder runs depmod itself, after it has chosen the modules.
    await make('modules_install', `INSTALL_MOD_PATH=${out}`, 'INSTALL_MOD_STRIP=1', 'DEPMOD=true');
    for (const link of globSync('lib/modules/*/{build,source}', { cwd: out })) await rm(path.join(out, link));
    await copyFile(path.join(tree, 'arch/x86/boot/bzImage'), path.join(out, 'bzImage'));
    await copyFile(path.join(tree, '.config'), path.join(out, 'config'));
    // The image id depends on the times of unpacked modules (hashKernelSource), and must be the same on every machine.
    for (const file of globSync('lib/**', { cwd: out })) await utimes(path.join(out, file), 0, 0);
  });
}

/** Returns the lines of a configuration that set an option. Comments do not affect the cache key. */
function settingsOf(text: string): string[] {
  return text.split('\n').filter((line) => line.startsWith('CONFIG_'));
}

async function unpackKernel(
  cross: CrossTools,
  source: DebReference,
  tree: string,
  options: CrossOptions,
): Promise<void> {
  await requireSpace(options.cache, TREE_MB);
  const [deb] = (await cross.apt.fetch([source])) as [string];
  options.notice(`unpacking ${KERNEL_SOURCE}`);
  const work = `${tree}.unpack`;
  await rm(work, { recursive: true, force: true });
  await run('dpkg-deb', ['-x', deb, work]);
  await cross.run('tar', ['-xf', `usr/src/${KERNEL_SOURCE}.tar.xz`, '--no-same-owner'], { cwd: work });
  await rename(path.join(work, KERNEL_SOURCE), tree);
  await rm(work, { recursive: true });
}

/** Configures in two passes: with CONFIG_EXPERT, `allnoconfig` would also turn off futexes, epoll and the like. */
async function configure(
  tree: string,
  settings: readonly string[],
  make: (...args: string[]) => Promise<unknown>,
): Promise<void> {
  const config = path.join(tree, '.config');
  await writeFile(
    path.join(tree, 'first.config'),
    `${settings.filter((line) => line !== 'CONFIG_EXPERT=y').join('\n')}\n`,
  );
  await make('allnoconfig', 'KCONFIG_ALLCONFIG=first.config');
  await appendFile(config, `${settings.join('\n')}\n`);
  await make('olddefconfig');
  const ignored = ignoredSettings(settings, await readFile(config, 'utf8'));
  if (ignored.length > 0)
    throw new PlumpError('PLUMP_CONFIG', `configuring ${KERNEL_SOURCE} failed: it ignores ${ignored.join(', ')}`, {
      hint: 'an option of rootfs/i586/kernel.config does not exist in this version, or depends on one that is off',
    });
}

/** Returns the settings that a finished configuration contradicts. Kconfig drops such settings without a message. */
export function ignoredSettings(settings: readonly string[], config: string): string[] {
  const actual = settingsOf(config);
  return settings.filter((line) =>
    line.endsWith('=n') ? actual.some((one) => one.startsWith(line.slice(0, -1))) : !actual.includes(line),
  );
}

function percentDone(tree: string): number {
  const objects = globSync('{arch/x86,block,crypto,drivers,fs,ipc,kernel,lib,mm,net,security}/**/*.o', { cwd: tree });
  return Math.min(99, Math.floor((100 * objects.length) / EXPECTED_OBJECTS));
}
