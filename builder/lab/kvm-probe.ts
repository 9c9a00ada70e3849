// Tests whether KVM works on this machine, and chooses between it and emulation (TCG).

import { spawn } from 'node:child_process';
import { mkdtemp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { endsWithUs } from '../host/ends-with-us.ts';
import type { VmTools } from './types.ts';

const DEADLINE_MS = 10_000;
/** The panic message of a kernel that has booted as far as it can without a root. `panic=-1` then ends QEMU. */
const NO_ROOT_PANIC = 'Unable to mount root fs';

/** Returns a bzImage with serial console support. */
export type ProbeKernel = () => Promise<Uint8Array>;

/**
 * Returns whether an accelerator can boot a Linux kernel within the deadline. A weaker test is not enough: /dev/kvm may
 * exist but hang every VM, or run only the firmware and a boot sector.
 */
export async function acceleratorWorks(
  tools: VmTools,
  accel: string,
  kernel: ProbeKernel,
  deadlineMs = DEADLINE_MS,
): Promise<boolean> {
  const directory = await mkdtemp(path.join(os.tmpdir(), 'plumpos-probe-'));
  try {
    const file = path.join(directory, 'vmlinuz');
    await writeFile(file, await kernel());
    const args = ['-accel', accel, '-nodefaults', '-display', 'none', '-m', '256', '-no-reboot', '-no-user-config'];
    const linux = ['-serial', 'stdio', '-kernel', file, '-append', 'console=ttyS0 quiet panic=-1'];
    return (await consoleWithin(tools, [...args, ...linux], deadlineMs)).includes(NO_ROOT_PANIC);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/**
 * Returns QEMU's console output, or '' on timeout. It does not wait for the process then, because a QEMU that is stuck
 * in the kernel survives even SIGKILL.
 */
function consoleWithin(tools: VmTools, args: readonly string[], deadlineMs: number): Promise<string> {
  const [file, ...argv] = endsWithUs([tools.qemu.file, ...tools.qemu.args, ...args], 'KILL');
  const env = { ...process.env, ...tools.qemu.env };
  const child = spawn(file, argv, { stdio: ['ignore', 'pipe', 'ignore'], env, detached: true });
  let output = '';
  child.stdout.setEncoding('latin1').on('data', (text: string) => void (output += text));
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      child.kill('SIGKILL');
      child.stdout.destroy();
      child.unref();
      resolve('');
    }, deadlineMs);
    const done = () => {
      clearTimeout(timer);
      resolve(output);
    };
    child.once('error', done).once('close', done);
  });
}

/**
 * Returns kvm if it can boot Linux, and otherwise tcg. The result is cached until this machine reboots.
 * PLUMPOS_ACCEL=tcg|kvm overrides it.
 */
export async function chooseAccelerator(
  tools: VmTools,
  cache: string,
  env: Readonly<Record<string, string | undefined>>,
  kernel: ProbeKernel,
): Promise<'tcg' | 'kvm'> {
  const requested = env['PLUMPOS_ACCEL'];
  if (requested === 'tcg' || requested === 'kvm') return requested;
  const file = path.join(cache, 'linux-accelerator');
  const boot = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => 'unknown')).trim();
  const [cachedBoot, cached] = (await readFile(file, 'utf8').catch(() => '')).split(/\s+/);
  if (cachedBoot === boot && (cached === 'tcg' || cached === 'kvm')) return cached;
  const accel = (await acceleratorWorks(tools, 'kvm', kernel)) ? 'kvm' : 'tcg';
  await mkdir(cache, { recursive: true });
  await writeFile(file, `${boot} ${accel}\n`);
  return accel;
}
