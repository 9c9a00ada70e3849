// Builds a second image for tests: it has two kernels, no cluster secret and a root shell behind a password.

import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { openSupplies, resolveOnce } from '#builder/lab/supplies.ts';
import { execa } from 'execa';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { largeTmp } from '#builder/host/large-tmp.ts';

const root = path.resolve(import.meta.dirname, '../../..');

export interface OtherImage extends Disposable {
  readonly iso: string;
  readonly pxe: string;
}

export const OTHER = { kernel: 'second', password: 'tea4two' } as const;

/** The build reuses the cached parts of the image under test, so only the medium is written again. */
export async function buildOtherImage(): Promise<OtherImage> {
  const directory = mkdtempSync(path.join(largeTmp(), 'plumpos-other-'));
  const kernel = await stockKernel();
  const twin = path.join(directory, 'kernel.deb');
  symlinkSync(kernel, twin);
  const kernels = ['--kernel', kernel, '--kernel', `${OTHER.kernel}=${twin}`];
  const [program, ...args] = endsWithUs([path.join(root, 'plumpos'), 'build', '--no-key', ...kernels], 'TERM');
  const build = await execa(program, args, {
    cwd: directory,
    env: { PLUMPOS_CONSOLE_PASSWORD: OTHER.password },
    reject: false,
  });
  if (build.exitCode !== 0) throw new Error(`the other image cannot be built: ${build.stderr}`);
  return {
    iso: path.join(directory, 'final/plumpos.iso'),
    pxe: path.join(directory, 'final/pxe'),
    [Symbol.dispose]: () => rmSync(directory, { recursive: true, force: true }),
  };
}

/** Returns the .deb of the stock kernel. */
async function stockKernel(): Promise<string> {
  const signal = new AbortController().signal;
  const supplies = await openSupplies({ env: process.env, signal, notice: () => {} });
  const all = await resolveOnce(supplies, ['linux-image-amd64']);
  const [file] = await supplies.apt.fetch(all.filter((deb) => /^linux-image-\d/.test(deb.name)));
  return file ?? '';
}
