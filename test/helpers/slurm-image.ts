// Builds an image without a key, with htop and the Slurm recipe of docs/slurm.md, as a user would.
import { randomBytes } from 'node:crypto';
import { copyFileSync, globSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { endsWithUs } from '#builder/host/ends-with-us.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** Leaves final/ and munge.key in `directory`, and returns the tarball with the controller's programs. */
export async function buildSlurmImage(directory: string, keyFile: string, controller: string): Promise<string> {
  const plumpos = async (args: readonly string[], input: Uint8Array = Buffer.alloc(0)) => {
    const [program, ...rest] = endsWithUs([path.join(root, 'plumpos'), ...args], 'TERM');
    return (await execa(program, rest, { cwd: directory, input })).stdout;
  };
  const file = (name: string) => path.join(directory, name);
  for (const name of ['overlay/etc/slurm', 'overlay/etc/munge', 'overlay/etc/plumpos/services'])
    mkdirSync(file(name), { recursive: true });
  const mungeKey = randomBytes(128);
  writeFileSync(file('munge.key'), mungeKey);
  await plumpos(['package', 'add', 'htop']);
  await plumpos(['package', 'add', 'slurmd', 'munge', '--user', 'slurm:64030', '--user', 'munge']);
  copyFileSync(path.join(root, 'docs/slurm/slurmd'), file('overlay/etc/plumpos/services/slurmd'));
  writeFileSync(file('overlay/etc/slurm/controller'), `${controller}\n`);
  writeFileSync(
    file('overlay/etc/munge/munge.key.sealed'),
    await plumpos(['key', 'seal', '--file', keyFile], mungeKey),
  );
  await plumpos(['build', '--no-key']);
  mkdirSync(file('controller'));
  await plumpos(['package', 'add', 'slurmctld', 'slurm-client', 'munge', '--packages', 'controller']);
  return globSync(file('controller/*.tar.zst'))[0] ?? '';
}
