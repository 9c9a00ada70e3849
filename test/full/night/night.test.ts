// A detached sweep of 500 jobs on five members goes through a bad night. PLUMPOS_SEED chooses the faults' order and victims.
import test from 'ava';
import type { SweepView } from '#runtime/common/model/job/submission.ts';
import { type Fuzz, startFuzz } from '../../helpers/common/fuzz.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { HAS_REUSED } from '../../helpers/lab/reused-jobs.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const NODES = ['n1', 'n2', 'n3', 'n4'];
const BROKEN = 'n4';
const JOBS = 500;
const LOST_TTL_S = 12;
const lab = new LabUnderTest();
const sh = userShell(lab, 'night');
const asRoot = (script: string) => lab.on('head', 'sh', '-c', script);

/** A job waits until its group of 90 is allowed, so that each fault meets running jobs. */
const SIM = `#!/bin/sh
[ -e /mfs/here/scratch/broken ] && kill -SEGV $$
echo begin $1
until [ -e allowed.$(($1 / 90)) ]; do sleep 0.3; done
echo $(($1 * $1))`;

test.before(async () => {
  await upForJobs(lab, NODES, '--native');
  await sh(`${scriptFile('sim', SIM)}mkdir disk`);
  await asRoot(`plumpos ctl set lost-ttl ${LOST_TTL_S}; mount -t tmpfs -o size=16m,mode=1777 tmpfs ~alice/night/disk`);
});
test.after.always(() => lab[Symbol.asyncDispose]());

/** `proceed` lets the next 90 jobs finish. */
type Fault = (victim: string, proceed: () => Promise<unknown>) => Promise<void>;

const FAULTS: Readonly<Record<string, Fault>> = {
  async 'a node loses power'(victim, proceed) {
    await lab.ok('kill', victim);
    await proceed();
    await lab.ok('start', victim);
  },
  async 'a cable is cut'(victim, proceed) {
    await lab.ok('cut', victim);
    await proceed();
    await sh.until(`plumpos ps | grep -c ' ${victim} '`, '0');
    await lab.ok('mend');
  },
  async 'the head is frozen'(_victim, proceed) {
    await proceed();
    const pids = await asRoot('echo $(pgrep -u alice) $(pidof relay) $(systemctl show -p MainPID --value plumpos)');
    await asRoot(`kill -STOP ${pids}; sleep ${LOST_TTL_S + 3}; kill -CONT ${pids}; true`);
  },
  async 'the head is offline'(_victim, proceed) {
    await lab.ok('cut', 'head', '--carrier');
    await proceed();
    await lab.pause(1000 * (LOST_TTL_S + 5));
    await lab.ok('mend');
  },
  async 'the disk of the results is full'(_victim, proceed) {
    await sh.try('cat /dev/zero >disk/filler');
    await proceed();
    await sh.until('plumpos sweeps 2>&1 | grep -c "cannot save results.*no space left"', '1');
    await sh('rm disk/filler');
  },
};

/** Waiting jobs use no CPU, so all of them may have started at home while it was offline. One is then sent to a node. */
async function busyNodes(): Promise<string[]> {
  const running = (await sh('plumpos ps')).split('\n').filter((line) => line.includes('running'));
  const nodes = [...new Set(running.flatMap((line) => /\bn[1-3]\b/.exec(line)?.[0] ?? []))].toSorted();
  const pid = /\d+/.exec(running[0] ?? '')?.[0];
  if (nodes.length === 0 && pid !== undefined) await sh.try(`plumpos migrate ${pid} n1`);
  return nodes;
}

async function causeFaults(fuzz: Fuzz, log: (text: string) => void): Promise<void> {
  const left = Object.entries(FAULTS);
  for (let phase = 0; left.length > 0; phase++) {
    const [name, fault] = left.splice(fuzz.below(left.length), 1)[0]!;
    await sh.until('plumpos nodes | grep -c alive', '5');
    await sh.until(`[ $(find disk/out -name stdout | wc -l) -ge ${90 * phase - 1} ] && echo reached`, 'reached');
    const hosts = await lab.until(busyNodes, (names) => names.length > 0);
    const victim = hosts[fuzz.below(hosts.length)]!;
    log(`seed ${fuzz.seed}: ${name} (${victim})`);
    await fault(victim, () => sh(`touch allowed.${phase}`));
  }
  await sh('touch allowed.5');
}

const fuzz = startFuzz();

for (const isBroken of [false, true])
  test.serial(
    `every result is there once and right${isBroken ? ' with a broken PC and --retries 3' : ''}`,
    async (t) => {
      await sh(`rm -rf allowed.* disk/*; ${isBroken ? `touch /mfs/${BROKEN}/scratch/broken` : ''}`);
      const options = `--detach --results disk/out ${isBroken ? '--retries 3' : ''}`;
      const number = await sh(`ulimit -c 0; seq ${JOBS} | plumpos batch ${options} ./sim`);
      t.teardown(() => sh.try(`plumpos sweeps cancel ${number}`));
      await causeFaults(fuzz, t.log);
      const sweep = JSON.parse((await sh.try(`plumpos sweeps wait --json ${number}`)).stdout) as SweepView;
      const { stderr } = await sh.try(`plumpos sweeps output ${number}`);
      t.like(sweep, { state: 'done', status: 0, done: JOBS, failed: 0 }, stderr);
      const numbers = Array.from({ length: JOBS }, (_, index) => index + 1);
      t.is(
        await sh(`cat $(seq -f disk/out/1/%g/stdout ${JOBS})`),
        numbers.map((n) => `begin ${n}\n${n * n}`).join('\n'),
      );
      t.is(await sh('find disk/out -type f | wc -l'), `${3 * JOBS}`);
      t.is(await sh(`tail -n +2 ${sweep.joblog} | cut -f 1 | sort -n`), numbers.join('\n'));
      t.is(await sh(HAS_REUSED), 'yes');
      t.regex(stderr, /job \d+ was lost on n\d, and runs again/);
      t.deepEqual(stderr.match(/(?<=job after job fails on )\w+/g), isBroken ? [BROKEN] : null);
    },
  );
