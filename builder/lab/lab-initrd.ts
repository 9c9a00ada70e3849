// Builds the small initrds of the lab's own VMs: the DHCP server and the head.

import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { type CpioEntry, writeCpio } from '../formats/cpio.ts';
import { withCurrentPackages } from '../host/apt/moving-archive.ts';
import { run } from '../host/exec.ts';
import { compileNative } from '../steps/programs/compile-native.ts';
import { findBusybox } from '../steps/find-busybox.ts';
import { moduleEntries } from '../steps/kernel/pack-modules.ts';
import { unpackPackages } from '../steps/unpack-packages.ts';
import { type LabKernel, modulesFor } from './lab-kernel.ts';
import type { LabSupplies } from './supplies.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** The contents of an initrd in addition to busybox and lab-agent. */
export interface LabInitrdParts {
  readonly kernel: LabKernel;
  readonly modules: readonly string[];
  /** Maps paths in the initrd to local files. All are made executable. */
  readonly programs: Readonly<Record<string, string>>;
}

/** Returns a cpio archive of busybox, lab-agent, the modules and the caller's programs, which must include `init`. */
export async function labInitrd(supplies: LabSupplies, parts: LabInitrdParts): Promise<Buffer> {
  const programs = { ...(await withCurrentPackages(() => labPrograms(supplies))), ...parts.programs };
  const files = Object.entries(programs).map(
    async ([name, source]): Promise<CpioEntry> => ({
      path: name,
      kind: 'file',
      mode: 0o755,
      data: await readFile(source),
    }),
  );
  const entries: CpioEntry[] = [
    ...['dev', 'etc', 'proc', 'run', 'sys', 'tmp'].map((directory): CpioEntry => ({ path: directory, kind: 'folder' })),
    { path: 'dev/console', kind: 'device', major: 5, minor: 1 },
    ...(await applets(programs['bin/busybox'] ?? '')),
    ...(await Promise.all(files)),
    ...(await moduleEntries(modulesFor(parts.kernel, parts.modules))),
  ];
  return writeCpio(entries, 0);
}

/** busybox and lab-agent, both static. */
async function labPrograms(supplies: LabSupplies): Promise<Record<string, string>> {
  const wanted = await supplies.apt.exact(['busybox-static']);
  const packages = await unpackPackages(supplies.cacheFolder, supplies.apt, wanted);
  const { folder: directory } = await compileNative(supplies.cache, supplies.image, root);
  return {
    'bin/busybox': findBusybox(packages),
    'bin/lab-agent': path.join(directory, 'lab-agent'),
  };
}

/** Debian's busybox finds applets only through PATH, so each needs a link. */
async function applets(busybox: string): Promise<CpioEntry[]> {
  const names = (await run(busybox, ['--list'])).stdout.split('\n').filter((name) => name !== '' && name !== 'busybox');
  return [
    ...names.map((name): CpioEntry => ({ path: `bin/${name}`, kind: 'link', target: 'busybox' })),
    { path: 'sbin/modprobe', kind: 'link', target: '../bin/busybox' },
  ];
}
