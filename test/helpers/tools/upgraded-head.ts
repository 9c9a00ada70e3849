// The tests of a released head that is upgraded: it keeps what it has stored, and resumes its checkpoint.
import path from 'node:path';
import test from 'ava';
import { finalFolder } from '../builder/boots.ts';
import { aliceRuns } from '../jobs/migration-checks.ts';
import { LabUnderTest } from '../lab/lab.ts';
import { userShell } from '../lab/user-shell.ts';
import { checkpointSteps } from '../policy/checkpoint-steps.ts';
import { releasedHead } from './released-head.ts';

const BATCH = 'plumpos batch --joblog batch.log --resume echo :::';
const CONFINE = `for file in input ~/data ~/hidden ~/private; do echo \${file##*/} >$file; done
  plumpos confine .; plumpos confine --read ~/data; plumpos confine --hide ~/hidden`;

const lab = new LabUnderTest();
const alice = (command: string) => aliceRuns(lab, command);
const bob = userShell(lab, 'project', 'bob');
const { install, step, save } = checkpointSteps(lab);
const ask = (route: string) => lab.answer('head', `/v1/${route}`, { user: 'alice' });

async function recordedJobs(): Promise<string[]> {
  const records = (await ask('history/jobs')) as { job: string; since: number; command: string }[];
  return records.map(({ job, since, command }) => `${job} ${since} ${command}`);
}

async function join(archive: string): Promise<void> {
  lab.hangUp();
  await lab.ok('copy', archive, 'head:/root/head.tar.zst');
  const commands = `cd /root; tar -xf head.tar.zst; rm head.tar.zst
    [ -e cluster.key ] || plumpos/bin/plumpos key new
    plumpos/bin/plumpos join --wait 300; rm -r plumpos`;
  await lab.on('head', 'sh', '-ec', commands);
}

interface Release {
  readonly commit: string;
  readonly labOptions: readonly string[];
  /** The release resumes the job once, so that its last checkpoint is of a job on homefs. */
  readonly hasHomefs: boolean;
  /** What the resume of its checkpoint prints. */
  readonly notice: string;
  /** The release has `plumpos confine`, and bob uses it. */
  readonly hasConfinement?: boolean;
}

/** Runs the release, and returns what it has stored. */
async function useRelease({ commit, labOptions, hasHomefs, hasConfinement }: Release) {
  const archive = await releasedHead(commit);
  await lab.up('0', '--head', '--no-join', ...labOptions);
  await join(archive);
  await install();
  await lab.on('head', 'plumpos', 'share', '--read-only', '/usr/share');
  await lab.on('head', 'plumpos', 'ctl', 'set', 'lost-ttl', '77');
  await alice(`plumpos auto on; plumpos mark start; ${BATCH} a 'b c'`);
  if (hasConfinement) await bob(CONFINE);
  await step('start --home');
  if (hasHomefs) await step(`resume ${await stopAtCheckpoint()}`);
  await save();
  // The history has a job only once a sample has seen it run.
  await lab.until(recordedJobs, (jobs) => jobs.length > 0);
  const id = await stopAtCheckpoint();
  return { id, shares: await ask('shares'), history: await recordedJobs() };
}

async function stopAtCheckpoint(): Promise<string> {
  const { id } = await save('--stop');
  await step('ended');
  return id;
}

export function testUpgradeFrom(release: Release): void {
  let released: Awaited<ReturnType<typeof useRelease>>;
  test.before(async () => {
    released = await useRelease(release);
    await join(path.join(finalFolder, 'head.tar.zst'));
  });
  test.after.always(() => lab[Symbol.asyncDispose]());

  test.serial('the settings, the shares, the auto switch and the history are kept', async (t) => {
    t.deepEqual(await ask('shares'), released.shares);
    t.like(await ask('ctl'), { lostTtlSeconds: 77 });
    t.like(await ask('auto'), { on: true });
    t.true(released.history.length > 0);
    t.deepEqual(await recordedJobs(), released.history);
  });

  if (release.hasConfinement)
    test.serial("a confined user's list holds as it did", async (t) => {
      t.is(
        await bob("plumpos run sh -c 'cat input ~/data >result && test ! -e ~/hidden' && xargs <result"),
        'input data',
      );
      for (const forbidden of ['cat ~/private', 'echo changed >~/data'])
        t.like(await bob.try(`plumpos run sh -c '${forbidden}; true'`), { status: 1, stdout: '' });
      t.is(await bob('cat ~/data'), 'data');
    });

  test.serial("a batch continues the release's job log", async (t) => {
    t.is(await alice(`${BATCH} a 'b c' d`), 'd');
  });

  test.serial("the release's checkpoint resumes, and the job gets a new one", async (t) => {
    await step(`resume ${released.id}`);
    await save();
    t.regex(await step('finish'), new RegExp(`^status 0\nthe output is right[^]*${release.notice}`));
  });
}
