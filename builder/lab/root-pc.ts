// Starts a virtual Debian PC in which an unprivileged user can run programs as root on local files.

import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { headImage } from './head/head-image.ts';
import { labKernel } from './lab-kernel.ts';
import { startVm } from './qemu.ts';
import { debianKernel, disk } from './room/machine-spec.ts';
import type { LabSupplies } from './supplies.ts';
import type { Vm } from './types.ts';

const UP_MS = 300_000;
const MEMORY_MB = 3072;
/** With more emulated CPUs, programs with a JIT compiler, such as Node.js, occasionally crash (QEMU 7.2). */
const CPUS = 1;
/** The tests of the guard need AVX, LZCNT, TZCNT and libm's variants for FMA. */
const CPU_MODEL = 'IvyBridge,+abm,+bmi1,+avx2,+fma';

/**
 * The local directories appear at the same paths in the PC. Changes to them stay in the PC's memory.
 * @throws PlumpError PLUMP_LAB if a directory cannot be mounted.
 */
export async function startRootPc(
  supplies: LabSupplies,
  directories: readonly string[],
  timeLimitSeconds: number,
): Promise<Vm> {
  const debian = await headImage(supplies, await labKernel(supplies));
  const shares = directories.map((folder, index) => ({ tag: `share${index}`, folder }));
  await using stack = new AsyncDisposableStack();
  const vm = stack.use(
    await startVm(
      {
        name: 'plumpos-root',
        memoryMB: MEMORY_MB,
        firmware: 'bios',
        cpu: CPU_MODEL,
        cpus: CPUS,
        accel: supplies.accel,
        drives: debian.layers.map(disk),
        nics: [],
        shares,
        kernel: debianKernel(debian, 'root-pc', supplies.accel),
        timeLimitSeconds,
      },
      supplies.qemu,
    ),
  );
  const signal = AbortSignal.any([supplies.signal, AbortSignal.timeout(UP_MS)]);
  await vm.channel.ready(signal);
  const script = await readFile(path.join(import.meta.dirname, 'guest/see-shares'), 'utf8');
  const args = shares.flatMap(({ tag, folder }) => [tag, folder]);
  const mounted = await vm.channel.exec(['sh', '-c', script, 'sh', ...args], { signal, timeoutMs: UP_MS });
  if (mounted.status !== 0)
    throw new PlumpError('PLUMP_LAB', `the virtual PC cannot mount ${directories.join(', ')}: ${mounted.stderr}`);
  stack.move();
  return vm;
}
