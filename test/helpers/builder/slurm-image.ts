// Builds an image without a key, with htop and the Slurm recipe of docs/reference/image.md, as a user would.
import { randomBytes } from 'node:crypto';
import { copyFileSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { endsWithUs } from '#builder/host/ends-with-us.ts';

const root = path.resolve(import.meta.dirname, '../../..');

async function plumpos(directory: string, args: readonly string[], input: Uint8Array = Buffer.alloc(0)) {
  const [program, ...rest] = endsWithUs([path.join(root, 'plumpos'), ...args], 'TERM');
  return (await execa(program, rest, { cwd: directory, input })).stdout;
}

/** Follows the recipe in `directory` up to the build, with a new munge key that it leaves in munge.key. */
export async function addSlurmNode(directory: string, keyFile: string, controller: string): Promise<void> {
  const file = (name: string) => path.join(directory, name);
  for (const name of ['overlay/etc/slurm', 'overlay/etc/munge', 'overlay/etc/plumpos/services'])
    mkdirSync(file(name), { recursive: true });
  const mungeKey = randomBytes(128);
  writeFileSync(file('munge.key'), mungeKey);
  const recipe =
    /plumpos (package add slurmd .*)/.exec(readFileSync(path.join(root, 'docs/reference/image.md'), 'utf8'))?.[1] ?? '';
  await plumpos(directory, recipe.split(' '));
  copyFileSync(path.join(root, 'docs/slurm/slurmd'), file('overlay/etc/plumpos/services/slurmd'));
  writeFileSync(file('overlay/etc/slurm/controller'), `${controller}\n`);
  writeFileSync(
    file('overlay/etc/munge/munge.key.sealed'),
    await plumpos(directory, ['key', 'seal', '--file', keyFile], mungeKey),
  );
}

/** Leaves final/ and munge.key in `directory`, and returns the tarball with the controller's programs. */
export async function buildSlurmImage(directory: string, keyFile: string, controller: string): Promise<string> {
  await plumpos(directory, ['package', 'add', 'htop']);
  await addSlurmNode(directory, keyFile, controller);
  await plumpos(directory, ['build', '--no-key']);
  mkdirSync(path.join(directory, 'controller'));
  await plumpos(directory, ['package', 'add', 'slurmctld', 'slurm-client', 'munge', '--packages', 'controller']);
  return globSync(path.join(directory, 'controller/*.tar.zst'))[0] ?? '';
}
