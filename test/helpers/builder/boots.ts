// Boots the image under test in a single VM, and checks that it leaves the PC's disk untouched.

import path from 'node:path';
import type { ExecutionContext } from 'ava';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { openTools } from '#builder/host/open-tools.ts';
import { bootImage, type Boot } from '#builder/lab/boot-image.ts';
import type { BootRequest } from '#builder/lab/boot-request.ts';
import { chooseAccelerator } from '#builder/lab/kvm-probe.ts';
import { readFirstKernel } from '#builder/lab/own-image.ts';
import { vmToolsOf } from '#builder/lab/vm-tools.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { makePcDisk, type PcDisk, writesTo } from './pc-disk.ts';

const root = path.resolve(import.meta.dirname, '../../..');
/** The output directory of `./plumpos build`, which holds the image under test. */
export const finalFolder = process.env['PLUMPOS_FINAL'] ?? path.join(root, 'final');

/** The bzImage of the image under test. */
export const imageKernel = () => readFirstKernel(path.join(finalFolder, 'plumpos.iso'));

const options = { env: process.env, notice: () => {} };
const MAX_CONCURRENT_VMS = 2;
let running = 0;
const waiting: (() => void)[] = [];

/** Limits concurrent VMs to the CPU count of a small machine. More would only slow all of them down. */
export async function turn(): Promise<Disposable> {
  if (running >= MAX_CONCURRENT_VMS) await new Promise<void>((resolve) => waiting.push(resolve));
  running++;
  const done = () => {
    running--;
    waiting.shift()?.();
  };
  return { [Symbol.dispose]: done };
}

/** A booted node and the data disk that is attached to it. */
export interface BootUnderTest {
  readonly boot: Boot;
  readonly disk: PcDisk;
  /** Runs a shell command on the node; fails the test when it fails. */
  sh(command: string): Promise<string>;
  nodes(): Promise<readonly NodeView[]>;
}

/**
 * Boots the image, runs `check`, and asserts that the disk was neither written nor flushed. On failure it logs the boot
 * phase and the last console lines.
 */
export async function withBoot(
  t: ExecutionContext,
  overrides: Partial<BootRequest>,
  check: (under: BootUnderTest) => Promise<void>,
): Promise<void> {
  using _turn = await turn();
  const tools = await openTools('vm', options);
  const vmTools = vmToolsOf(tools);
  await using disk = await makePcDisk(tools);
  const before = await disk.hash();
  const request: BootRequest = { ...DEFAULTS, accel: await accelerator(), disks: [driveOf(disk)], ...overrides };
  await using boot = await bootImage(request, vmTools, () => {});
  try {
    await check({ boot, disk, sh: shellOf(boot), nodes: nodesOf(boot) });
    if (alive(boot)) t.deepEqual(await writesTo(boot.vm.qmp, 'pcdisk'), [0, 0], 'the disk was written to');
  } catch (error) {
    t.log(`${JSON.stringify(overrides)} got as far as '${boot.watch.phase}' (${JSON.stringify(boot.watch.reached)})`);
    for (const line of boot.vm.console.lines) t.log(line);
    throw error;
  } finally {
    await boot[Symbol.asyncDispose]();
    t.is(await disk.hash(), before, 'the disk has changed');
  }
}

const DEFAULTS = {
  iso: path.join(finalFolder, 'plumpos.iso'),
  pxe: path.join(finalFolder, 'pxe'),
  firmware: 'bios',
  medium: 'cd',
  memoryMB: 512,
  nics: 1,
  nicModel: 'virtio-net-pci',
  cpu: undefined,
  noDhcp: false,
  append: '',
  timeLimitSeconds: 400,
} as const;

/** Attaches the disk to the chipset's controller, so that the driver that finds the CD also finds the disk. */
function driveOf(disk: PcDisk) {
  return { kind: 'disk', id: 'pcdisk', file: disk.file, readonly: false } as const;
}

async function accelerator(): Promise<'tcg' | 'kvm'> {
  return chooseAccelerator(
    vmToolsOf(await openTools('vm', options)),
    cacheFolder(process.env),
    process.env,
    imageKernel,
  );
}

function alive(boot: Boot): boolean {
  return boot.vm.ended === undefined;
}

function shellOf(boot: Boot): (command: string) => Promise<string> {
  return async (command) => {
    const { status, stdout, stderr } = await boot.vm.channel.exec(['sh', '-c', command], { timeoutMs: 240_000 });
    if (status !== 0) throw new Error(`'${command}' on the node ended with ${status}: ${stdout}${stderr}`);
    return stdout.toString().trim();
  };
}

function nodesOf(boot: Boot): () => Promise<readonly NodeView[]> {
  const sh = shellOf(boot);
  return async () => JSON.parse(await sh('plumpos nodes --json')) as readonly NodeView[];
}
