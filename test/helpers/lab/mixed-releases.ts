// The tests for a cluster whose head and nodes run different Debian releases.
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import type { Status } from '#runtime/common/model/member/status.ts';
import { script } from '../jobs/job-scripts.ts';
import { equallyFast, JUMBO_FRAMES, randomAddresses } from './jobs-room.ts';
import { LabUnderTest } from './lab.ts';

/** One combination of releases. */
export interface MixedReleases {
  readonly headSuite: 'bookworm' | 'trixie';
  /** The suite of the node's kernel. */
  readonly nodeSuite: keyof typeof KERNELS;
  /** Returns the directory with the built image. `scratch` does not exist yet and is removed after the tests. */
  image(scratch: string): Promise<string>;
}

const LAUNCHER = path.resolve(import.meta.dirname, '../../../plumpos');
const KERNELS = { bookworm: /^6\.1\./, trixie: /^6\.12\./, 'trixie-backports': /^([7-9]|\d\d)\./ } as const;
const ALL_INTACT = 'random wipe-on-fork no-droppable tcp clock flocked locked';

/** Declares the tests, which run in a lab with one head and one node, and returns that lab. */
export function testMixedReleases({ headSuite, nodeSuite, image }: MixedReleases): LabUnderTest {
  const lab = new LabUnderTest();
  const statusOf = async (name: string) =>
    JSON.parse((await lab.exec(name, ['plumpos', 'status', '--json'])).stdout) as Status;

  test.before(async () => {
    const iso = path.join(await image(lab.file('image')), 'plumpos.iso');
    await lab.ok('up', '1', '--head', '--head-suite', headSuite, '--iso', iso, '--memory', 'n1=448', ...JUMBO_FRAMES);
    await lab.on('head', 'plumpos', 'ctl', 'stay');
    await equallyFast(lab, ['head', 'n1']);
    await lab.settle('head', ['head alive', 'n1 alive']);
  });
  test.after.always(() => lab[Symbol.asyncDispose]());

  test.serial('head and node run different kernels, and each passes its own dump and restore test', async (t) => {
    for (const [name, suite] of [
      ['head', headSuite],
      ['n1', nodeSuite],
    ] as const) {
      const { kernel, migration } = await lab.until(
        () => statusOf(name),
        (status) => status.migration?.state !== 'untested',
      );
      t.regex(kernel, KERNELS[suite]);
      t.is(migration?.state, 'works', `${name} ${migration?.reason}`);
    }
    t.regex((await lab.exec('head', ['plumpos', 'status'])).stdout, /^migration +works \(tested with CRIU [\d.]+\)$/m);
  });

  // Each route returns to the kernel on which the job started, where the job uses that kernel's vDSO again.
  for (const route of [
    ['home', 'n1', 'home'],
    ['n1', 'home', 'n1'],
  ])
    test.serial(
      `a job keeps its locks, and its children get their own random bytes: ${route.join(' to ')}`,
      async (t) => {
        await using _ = await randomAddresses(lab);
        const kernels = new Map(
          (await lab.nodes('head')).map(({ self, name, kernel }) => [self ? 'home' : name, kernel]),
        );
        const command = `python3 - ${route.join(' ')} <<'END'\n${script('mixed-releases.py')}END`;
        const { stdout, stderr } = await lab.as('head', 'alice', command);
        const expected = route.map((member) => `${kernels.get(member)} ${ALL_INTACT}`);
        t.deepEqual(stdout.trim().split('\n'), [...expected, 'status 0'], stderr);
      },
    );
  return lab;
}

/** Runs `plumpos build` in a directory, and returns what it has printed. */
export async function buildIn(directory: string, ...options: string[]): Promise<string> {
  mkdirSync(directory, { recursive: true });
  const [program, ...args] = endsWithUs([LAUNCHER, 'build', ...options], 'TERM');
  return (await execa(program, args, { cwd: directory, all: true })).all;
}
