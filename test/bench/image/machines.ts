// Boots the built image in QEMU and times it, for the parts of `plumpos bench image`.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { openTools } from '#builder/host/open-tools.ts';
import { bootImage, joinArgument } from '#builder/lab/boot-image.ts';
import type { BootRequest } from '#builder/lab/boot-request.ts';
import type { Vm, VmTools } from '#builder/lab/types.ts';
import { vmToolsOf } from '#builder/lab/vm-tools.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const TIMEOUT_SECONDS = 600;

/** Wall-clock time and QEMU's CPU time, which is less sensitive to other load on the host. */
export interface Timing {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

/** Opens the QEMU tools that all measurements use. */
export async function benchTools(signal: AbortSignal): Promise<VmTools> {
  return vmToolsOf(await openTools('vm', { env: process.env, signal, notice: (text) => console.error(text) }));
}

/**
 * Boots the image in final/ and returns the time until the node has joined.
 * @param cpuLimit the limit in seconds of QEMU's CPU time, since wall-clock time says little on a busy host
 * @throws PlumpError when it does not join
 */
export async function joinTime(
  tools: VmTools,
  overrides: Partial<BootRequest>,
  cpuLimit = TIMEOUT_SECONDS,
): Promise<Timing> {
  await using boot = await bootImage(await requestOf(overrides), tools, () => {});
  const cpuExceeded = new AbortController();
  const checkCpuLimit = () =>
    timingOf(boot.vm).cpuSeconds > cpuLimit && cpuExceeded.abort(new Error('too much CPU time'));
  const timer = setInterval(checkCpuLimit, 1000);
  try {
    await boot.watch.until(
      'joined',
      AbortSignal.any([cpuExceeded.signal, AbortSignal.timeout(TIMEOUT_SECONDS * 1000)]),
    );
    return timingOf(boot.vm);
  } finally {
    clearInterval(timer);
  }
}

/** Returns a boot request with the defaults that all measurements share. */
export async function requestOf(overrides: Partial<BootRequest>): Promise<BootRequest> {
  const medium = overrides.medium ?? 'cd';
  const fromNetwork = medium === 'pxe' || medium === 'kernel';
  return {
    iso: path.join(root, 'final/plumpos.iso'),
    pxe: path.join(root, 'final/pxe'),
    firmware: 'bios',
    medium,
    memoryMB: 512,
    nics: 1,
    nicModel: 'virtio-net-pci',
    cpu: undefined,
    noDhcp: false,
    append: fromNetwork ? await joinArgument(path.join(root, 'cluster.key')) : '',
    accel: 'tcg',
    timeLimitSeconds: TIMEOUT_SECONDS + 60,
    ...overrides,
  };
}

/** Returns the time since the machine was powered on. */
export function timingOf(vm: Vm): Timing {
  const stat = readFileSync(`/proc/${vm.pid}/stat`, 'latin1');
  // proc(5): utime and stime are fields 14 and 15, in ticks of 10 ms.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const ticks = Number(fields[11]) + Number(fields[12]);
  return { seconds: (performance.now() - vm.poweredOn) / 1000, cpuSeconds: ticks / 100 };
}
