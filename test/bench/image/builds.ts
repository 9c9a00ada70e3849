// Measures build times and image sizes for several build options.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { execa } from 'execa';
import { run } from '#builder/host/exec.ts';

const root = path.resolve(import.meta.dirname, '../../..');

/** The last line of `plumpos build --json`. */
interface BuildResult {
  readonly seconds: number;
  readonly sizes: Readonly<Record<string, number>>;
}

/** The results of consecutive builds that share a new cache. */
export interface Builds {
  /** The first build, which downloads and builds everything. */
  readonly cold: BuildResult;
  readonly unchanged: BuildResult;
  readonly onePackageChanged: BuildResult;
  readonly xz: BuildResult;
  readonly withoutChain: BuildResult;
}

/** Runs the builds in a temporary directory and removes it afterwards. */
export async function measureBuilds(signal: AbortSignal): Promise<Builds> {
  const work = await mkdtemp(path.join(os.tmpdir(), 'plumpos-bench-'));
  const build = async (...args: string[]): Promise<BuildResult> => {
    console.error(`  plumpos build ${args.join(' ')}`);
    const env = { PLUMPOS_CACHE: path.join(work, 'cache') };
    const options = { cwd: work, env, stderr: 'ignore', cancelSignal: signal } as const;
    const { stdout } = await execa(path.join(root, 'plumpos'), ['build', '--json', ...args], options);
    return JSON.parse(stdout.split('\n').at(-1) ?? '') as BuildResult;
  };
  try {
    const [cold, unchanged] = [await build(), await build()];
    await writeAddon(work, 'first');
    await build('--packages', 'addons');
    await writeAddon(work, 'second');
    const onePackageChanged = await build('--packages', 'addons');
    return {
      cold,
      unchanged,
      onePackageChanged,
      xz: await build('--compress', 'xz'),
      withoutChain: await build('--no-secure-boot'),
    };
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

/** Writes an add-on of one megabyte that is filled with `seed`. */
async function writeAddon(work: string, seed: string): Promise<void> {
  const directory = path.join(work, 'addons');
  await mkdir(path.join(work, 'tree/opt'), { recursive: true });
  await mkdir(directory, { recursive: true });
  await writeFile(path.join(work, 'tree/opt/data'), Buffer.alloc(1_000_000, seed));
  await run('tar', ['-C', path.join(work, 'tree'), '-czf', path.join(directory, 'data.tar.gz'), 'opt']);
  await writeFile(path.join(directory, 'list'), 'cdrom:data.tar.gz\n');
}
