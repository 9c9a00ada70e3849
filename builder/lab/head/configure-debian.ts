// Runs `dpkg --configure` for the head's Debian in a VM, which needs no privileges on this machine.

import { truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { makeSound } from '../../host/sound-squashfs.ts';
import { labInitrd } from '../lab-initrd.ts';
import type { LabKernel } from '../lab-kernel.ts';
import { guestArguments } from '../guest-arguments.ts';
import { startVm } from '../qemu.ts';
import type { LabSupplies } from '../supplies.ts';
import type { Drive } from '../types.ts';

const MODULES = ['virtio_pci', 'virtio_console', 'virtio_blk', 'squashfs', 'overlay'];
const LIMIT_SECONDS = 1500;
const ARCHIVE_BYTES = 900e6;
const LINES_SHOWN = 12;
const guest = (name: string) => path.join(import.meta.dirname, 'guest', name);

/**
 * @param base a squashfs of the unpacked packages.
 * @param script the text of the shell script that configures them.
 * @param out the squashfs to create, with everything that the configuration added or changed.
 */
export async function configureDebian(
  supplies: LabSupplies,
  kernel: LabKernel,
  base: string,
  script: string,
  out: string,
): Promise<void> {
  const directory = path.dirname(out);
  const archive = path.join(directory, '.changes.tar');
  await writeFile(archive, '');
  await truncate(archive, ARCHIVE_BYTES);
  const initrd = path.join(directory, '.configure-initrd');
  const setup = path.join(directory, '.setup');
  await writeFile(setup, script);
  const programs = { init: guest('configure-init'), configure: guest('configure'), setup };
  await writeFile(initrd, await labInitrd(supplies, { kernel, modules: MODULES, programs }));
  await runScripts(supplies, kernel, initrd, [disk(base, true), disk(archive, false)]);
  const { image, signal } = supplies;
  const make = (extraArgs: readonly string[]) =>
    image.run('mksquashfs', ['-', out, '-tar', ...SQUASHFS, ...extraArgs], {
      stdin: { file: archive },
      cancelSignal: signal,
    });
  await makeSound(image, out, make, signal);
}

const SQUASHFS = [
  '-noappend',
  '-quiet',
  '-no-progress',
  '-no-xattrs',
  '-comp',
  'lz4',
  '-b',
  '256K',
  '-root-mode',
  '755',
];

function disk(file: string, readonly: boolean): Drive {
  return { kind: 'disk', bus: 'virtio', file, readonly };
}

async function runScripts(
  supplies: LabSupplies,
  kernel: LabKernel,
  initrd: string,
  drives: readonly Drive[],
): Promise<void> {
  const append = `console=ttyS0 quiet random.trust_cpu=on panic=-1 ${guestArguments(supplies.accel)}`;
  await using vm = await startVm(
    {
      name: 'plumpos-configure',
      memoryMB: 1024,
      firmware: 'bios',
      accel: supplies.accel,
      cpu: 'qemu64',
      drives,
      nics: [],
      kernel: { vmlinuz: kernel.vmlinuz, initrds: [initrd], append },
      timeLimitSeconds: LIMIT_SECONDS,
    },
    supplies.qemu,
  );
  await vm.channel.ready(AbortSignal.any([supplies.signal, AbortSignal.timeout(120_000)]));
  const end = await vm.channel.exec(['sh', '-c', 'exec /configure 2>&1'], {
    timeoutMs: LIMIT_SECONDS * 1000,
    signal: supplies.signal,
  });
  if (end.status === 0) return;
  const lastLines = end.stdout.toString().trim().split('\n').slice(-LINES_SHOWN).join('\n');
  throw new PlumpError('PLUMP_LAB', `failed to configure the head's Debian packages:\n${lastLines}`);
}
