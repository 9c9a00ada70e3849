import { spawn } from 'node:child_process';
import { mkdtemp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { endsWithUs } from '../host/ends-with-us.ts';
import type { VmTools } from './types.ts';

const DEADLINE_MS = 10_000;
/** What Linux says when it has come as far as it can without a root; `panic=-1` then ends QEMU. */
const LAST_WORDS = 'Unable to mount root fs';

/** Gives the bytes of a bzImage that knows the serial line. */
export type ProbeKernel = () => Promise<Uint8Array>;

/**
 * Does an accelerator really run Linux? /dev/kvm may exist and hang everything that is started with it, or run the firmware and a
 * boot sector and nothing more. So a kernel is started, and must come to its end within the deadline.
 */
export async function acceleratorWorks(
  tools: VmTools,
  accel: string,
  kernel: ProbeKernel,
  deadlineMs = DEADLINE_MS,
): Promise<boolean> {
  const folder = await mkdtemp(path.join(os.tmpdir(), 'plumpos-probe-'));
  try {
    const file = path.join(folder, 'vmlinuz');
    await writeFile(file, await kernel());
    const words = ['-accel', accel, '-nodefaults', '-display', 'none', '-m', '256', '-no-reboot', '-no-user-config'];
    const linux = ['-serial', 'stdio', '-kernel', file, '-append', 'console=ttyS0 quiet panic=-1'];
    return (await consoleWithin(tools, [...words, ...linux], deadlineMs)).includes(LAST_WORDS);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** All that it said, or nothing where it does not end. A QEMU stuck in the kernel does not even die by SIGKILL: it is not waited for. */
function consoleWithin(tools: VmTools, words: readonly string[], deadlineMs: number): Promise<string> {
  const [file, ...argv] = endsWithUs([tools.qemu.file, ...tools.qemu.args, ...words], 'KILL');
  const env = { ...process.env, ...tools.qemu.env };
  const child = spawn(file, argv, { stdio: ['ignore', 'pipe', 'ignore'], env, detached: true });
  let said = '';
  child.stdout.setEncoding('latin1').on('data', (text: string) => void (said += text));
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      child.kill('SIGKILL');
      child.stdout.destroy();
      child.unref();
      resolve('');
    }, deadlineMs);
    const done = () => {
      clearTimeout(timer);
      resolve(said);
    };
    child.once('error', done).once('close', done);
  });
}

/**
 * The accelerator for VMs on this machine: kvm where it runs Linux, otherwise tcg. Asked once per boot of the
 * machine, the answer is kept in `cache`. PLUMPOS_ACCEL=tcg|kvm overrides.
 */
export async function chooseAccelerator(
  tools: VmTools,
  cache: string,
  env: Readonly<Record<string, string | undefined>>,
  kernel: ProbeKernel,
): Promise<'tcg' | 'kvm'> {
  const wish = env['PLUMPOS_ACCEL'];
  if (wish === 'tcg' || wish === 'kvm') return wish;
  const file = path.join(cache, 'linux-accelerator');
  const boot = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => 'unknown')).trim();
  const [keptBoot, kept] = (await readFile(file, 'utf8').catch(() => '')).split(/\s+/);
  if (keptBoot === boot && (kept === 'tcg' || kept === 'kvm')) return kept;
  const accel = (await acceleratorWorks(tools, 'kvm', kernel)) ? 'kvm' : 'tcg';
  await mkdir(cache, { recursive: true });
  await writeFile(file, `${boot} ${accel}\n`);
  return accel;
}
