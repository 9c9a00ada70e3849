// Labs that a test file starts before its first test and takes down after its last one.
import test from 'ava';
import { jobFile, script } from './job-scripts.ts';
import { equallyFast, JUMBO_FRAMES, upForJobs } from './jobs-room.ts';
import { LabUnderTest } from './lab.ts';
import { leftOver } from './left-over.ts';
import { NodeDisks } from './node-disks.ts';

const ALL_ALIVE = ['head alive', 'n1 alive', 'n2 alive'];

interface JobsLab {
  readonly lab: LabUnderTest;
  readonly disks: () => NodeDisks;
}

/** A head and the nodes n1 and n2, whose PCs have disks. Jobs migrate only when a test asks for it. */
export function labForJobs(): JobsLab {
  return startLab([], async () => {});
}

/**
 * Like {@link labForJobs}, but without the settings that make emulation fast: frames have 1500 bytes, addresses are
 * random, n1 has two CPUs, and the head's /home is on a disk.
 */
export function labLikeARoom(home: 'ext4' | 'btrfs', ...options: string[]): JobsLab {
  return startLab(['--mtu', '1500', '--cpus', 'n1=2', ...options], async (lab) => {
    await lab.on('head', 'sh', '-c', script('home-disk.sh'), 'sh', home);
    for (const name of ['head', 'n1', 'n2'])
      await lab.on(name, 'sh', '-c', 'echo 2 >/proc/sys/kernel/randomize_va_space');
  });
}

function startLab(options: readonly string[], prepare: (lab: LabUnderTest) => Promise<void>): JobsLab {
  const lab = new LabUnderTest();
  let disks: NodeDisks | undefined;
  test.before(async () => {
    disks = await NodeDisks.make(['n1', 'n2']);
    await upForJobs(lab, ['n1', 'n2'], ...disks.options, ...options);
    await prepare(lab);
    await lab.settle('head', ALL_ALIVE);
  });
  test.after.always(async () => {
    await lab[Symbol.asyncDispose]();
    await disks?.[Symbol.asyncDispose]();
  });
  return { lab, disks: () => disks as NodeDisks };
}

/** A head, a small node n1 and a larger node n2, all with one CPU of the same speed. Alice has loop.awk. */
export function labForBalancing(): LabUnderTest {
  const lab = new LabUnderTest();
  test.before(async () => {
    // A node that is added later has ordinary frames, and must get jobs all the same.
    await lab.up('2', '--head', '--memory', 'n1=256', '--memory', 'n2=512', ...JUMBO_FRAMES, '--mtu', 'n3=1500');
    await lab.settle('head', ALL_ALIVE);
    await equallyFast(lab, ['head', 'n1', 'n2']);
    await lab.ok('copy', jobFile('loop.awk'), 'head:/home/alice/loop.awk');
  });
  test.after.always(() => lab[Symbol.asyncDispose]());
  return lab;
}

/** Adds a test that the jobs of the tests before it left no process, mount, route or file on any member. */
export function testNothingLeftBehind(lab: LabUnderTest, nodes: readonly string[]): void {
  test.serial('no job leaves anything behind on any member', async (t) => {
    t.deepEqual(await leftOver(lab, { home: 'head', nodes }), []);
  });
}
