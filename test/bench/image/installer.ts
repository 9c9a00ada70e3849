// Boots the Debian installer's netboot image, as the reference for our boot time.
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { openTools } from '#builder/host/open-tools.ts';
import { startVm } from '#builder/lab/qemu.ts';
import type { VmSpec, VmTools } from '#builder/lab/types.ts';
import { type Timing, timingOf } from './machines.ts';

const DIRECTORY = 'usr/lib/debian-installer/images/12/amd64/text/debian-installer/amd64';
const ARGUMENTS = 'console=ttyS0,115200 quiet';
/** The installer's first question. */
const FIRST_SCREEN = /Select a language|Choose language/;
const TIMEOUT_SECONDS = 400;
/** With 768 MB the installer would show a low-memory notice first. */
const INSTALLER_MB = 1024;

/** Returns the time from power-on to the installer's first screen. */
export async function installerTime(tools: VmTools, medium: 'kernel' | 'pxe', signal: AbortSignal): Promise<Timing> {
  const package_ = await openTools('installer', { env: process.env, signal, notice: (text) => console.error(text) });
  const [linux, initrd] = [package_.path(`${DIRECTORY}/linux`), package_.path(`${DIRECTORY}/initrd.gz`)];
  await using served = await tftpRoot(linux, initrd);
  const nic = { kind: 'user', mac: '52:54:00:77:00:01', network: '10.77.0.0/24' } as const;
  const fromNetwork = { ...nic, tftp: served.root, bootFile: 'installer.ipxe', bootIndex: 0, rom: true } as const;
  const spec: VmSpec = {
    name: 'plumpos-bench',
    memoryMB: INSTALLER_MB,
    firmware: 'bios',
    drives: [],
    nics: [medium === 'pxe' ? fromNetwork : nic],
    ...(medium === 'kernel' ? { kernel: { vmlinuz: linux, initrds: [initrd], append: ARGUMENTS } } : {}),
    timeLimitSeconds: TIMEOUT_SECONDS,
  };
  await using vm = await startVm(spec, tools);
  await vm.console.waitFor(FIRST_SCREEN, AbortSignal.timeout(TIMEOUT_SECONDS * 1000));
  return timingOf(vm);
}

async function tftpRoot(linux: string, initrd: string): Promise<{ readonly root: string } & AsyncDisposable> {
  const root = await mkdtemp(path.join(os.tmpdir(), 'plumpos-installer-'));
  await symlink(linux, path.join(root, 'linux'));
  await symlink(initrd, path.join(root, 'initrd.gz'));
  const script = ['#!ipxe', `kernel linux initrd=initrd.gz ${ARGUMENTS}`, 'initrd initrd.gz', 'boot', ''];
  await writeFile(path.join(root, 'installer.ipxe'), script.join('\n'));
  return { root, [Symbol.asyncDispose]: () => rm(root, { recursive: true }) };
}
