// Labs that a test file starts before its first test and takes down after its last one.
import { existsSync } from 'node:fs';
import test from 'ava';
import { criuTrouble } from '#runtime/common/model/member/criu-trouble.ts';
import { script } from '../jobs/job-scripts.ts';
import { equallyFast, JUMBO_FRAMES, upForJobs } from './jobs-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest, nativeOr } from './lab.ts';
import { leftOver } from './left-over.ts';
import { giveAlice } from '../jobs/migration-checks.ts';
import { NodeDisks } from './node-disks.ts';

const NODES = ['n1', 'n2'];
const MEMBERS = ['head', ...NODES];
const BALANCING_MEMORY = ['--memory', 'n1=256', '--memory', 'n2=512'];

interface LabWithDisks {
  readonly lab: LabUnderTest;
  readonly disks: () => NodeDisks;
}

/** A head and the nodes n1 and n2, which are native for root. Jobs migrate only when a test asks for it. */
export function labForJobs(): LabUnderTest {
  return startLab((lab) => upForJobs(lab, NODES, ...nativeOr()));
}

/** Like {@link labForJobs}, but always in virtual PCs, with the shipped kernel. */
export function virtualLabForJobs(): LabUnderTest {
  return startLab((lab) => upForJobs(lab, NODES));
}

/** Like {@link virtualLabForJobs}, and the nodes' PCs have disks. @param options for `lab up` */
export function labWithDisks(
  options: readonly string[] = [],
  prepare?: (lab: LabUnderTest) => Promise<void>,
): LabWithDisks {
  let disks: NodeDisks | undefined;
  const lab = startLab(async () => {
    disks = await NodeDisks.make(NODES);
    await upForJobs(lab, NODES, ...disks.options, ...options);
    await prepare?.(lab);
  });
  test.after.always(() => disks?.[Symbol.asyncDispose]());
  return { lab, disks: () => disks as NodeDisks };
}

/**
 * Like {@link labWithDisks}, but without the settings that make emulation fast: frames have 1500 bytes, addresses are
 * random, n1 has two CPUs, and the head's /home is on a disk.
 */
export function labLikeARoom(home: 'ext4' | 'btrfs', ...options: string[]): LabWithDisks {
  return labWithDisks(['--mtu', '1500', '--cpus', 'n1=2', ...options], async (lab) => {
    await lab.on('head', 'sh', '-c', script('home-disk.sh'), 'sh', home);
    for (const name of MEMBERS) await lab.on(name, 'sh', '-c', 'echo 2 >/proc/sys/kernel/randomize_va_space');
  });
}

/** A head, n1 and n2, all with one CPU of the same speed, which are native for root. Alice has loop.awk. */
export function labForBalancing(): LabUnderTest {
  const lab = startLab(() => upForBalancing(lab, nativeOr(...BALANCING_MEMORY)));
  // An earlier part may have started this lab.
  lab.isNative = CAN_RUN_NATIVE;
  return lab;
}

/**
 * Like {@link labForBalancing}, but always in virtual PCs, and n1 has little memory. Only these have a /proc/schedstat
 * of their own, from which `auto` learns that ordinary processes wait for a CPU.
 */
export function virtualLabForBalancing(): LabUnderTest {
  return startLab((lab) => upForBalancing(lab, BALANCING_MEMORY));
}

/** Virtual PCs: n1 and n2 have 256 MB, and the head has room for a job that outgrows them. */
export function labWithSmallNodes(): LabUnderTest {
  return startLab(async (lab) => {
    await lab.up('2', '--head', '--memory', '256', '--memory', 'head=2048', ...JUMBO_FRAMES);
    await equallyFast(lab, MEMBERS);
  });
}

async function upForBalancing(lab: LabUnderTest, options: readonly string[]): Promise<void> {
  // A node that is added later has ordinary frames, and must get jobs all the same.
  await lab.up('2', '--head', ...options, ...JUMBO_FRAMES, '--mtu', 'n3=1500');
  await equallyFast(lab, MEMBERS);
  await giveAlice(lab, 'loop.awk');
}

/** The test runner names a lab for the parts that share one, and stops it after the last of them. */
function startLab(up: (lab: LabUnderTest) => Promise<void>): LabUnderTest {
  const lab = new LabUnderTest(process.env['PLUMPOS_SHARED_LAB']);
  test.before(async () => {
    if (!existsSync(lab.folder)) await up(lab);
    await lab.settle(
      'head',
      MEMBERS.map((name) => `${name} alive`),
    );
    await untilAllCanMigrate(lab);
  });
  test.after.always(() => lab[Symbol.asyncDispose]());
  return lab;
}

/** A member tests its CRIU after it has joined, and after each restart of its agent. */
export async function untilAllCanMigrate(lab: LabUnderTest): Promise<void> {
  const troubles = async () => (await lab.nodes('head')).flatMap((member) => criuTrouble(member) ?? []);
  await lab.until(troubles, (all) => all.length === 0);
}

/** Adds a test that the jobs of the tests before it left no process, mount, route or file on any member. */
export function testNothingLeftBehind(lab: LabUnderTest, nodes: readonly string[]): void {
  test.serial('no job leaves anything behind on any member', async (t) => {
    t.deepEqual(await leftOver(lab, { home: 'head', nodes }), []);
  });
}

/** Declares the test that the jobs and faults before it wrote nothing to the disks of the nodes' PCs. */
export function testDisksUnchanged(disks: () => NodeDisks): void {
  test.serial('no byte has changed on the disks of the nodes', async (t) => {
    t.deepEqual(await disks().changed(), []);
  });
}
