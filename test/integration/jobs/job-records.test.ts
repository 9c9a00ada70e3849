// What `plumpos wait`, `plumpos history` and a batch tell about real jobs after their end.
import test from 'ava';
import type { HistoryEnd } from '#runtime/common/model/history.ts';
import type { JobView } from '#runtime/common/model/job/job.ts';
import { HomeRig } from '../../helpers/jobs/home-room.ts';

const [USER, OTHER] = [1234, 1235];
const MB = 2 ** 20;
let rig: HomeRig;
test.before(async () => void (rig = await HomeRig.open()));
test.after.always(() => rig[Symbol.asyncDispose]());

/** dd fills a buffer of this size, and exits at once. */
const spike = (size: string) => `dd if=/dev/zero of=/dev/null bs=${size} count=1 status=none`;

async function json<T>(command: string, uid = USER): Promise<T> {
  return JSON.parse(String((await rig.sh(command, { uid })).stdout)) as T;
}

test.serial('a short spike is in the peak that wait and the history show, and only to its user', async (t) => {
  const job = await json<JobView>(`plumpos run sh -c '${spike('100M')}; exit 7' & wait $!; plumpos wait --json $!`);
  const { peakBytes = 0, cpuMs, elapsedMs, queuedMs } = job;
  t.like(job, { status: 7, cause: 'exit', hosts: ['here'] });
  t.true(peakBytes > 95 * MB && peakBytes < 120 * MB, `${peakBytes}`);
  t.true(cpuMs > 0);
  t.like(await json<HistoryEnd[]>('plumpos history ended --json'), [
    { pid: job.pid, hosts: ['here'], status: 7, cause: 'exit', peakBytes, cpuMs, elapsedMs, queuedMs },
  ]);
  t.deepEqual(await json('plumpos history ended --json', OTHER), []);
});

test.serial('a signal, an exit with the same status and a missing program have different causes', async (t) => {
  await rig.sh(`plumpos run sh -c 'kill $$'; plumpos run sh -c 'exit 143'; plumpos run no-such-program`, {
    uid: OTHER,
  });
  t.like(await json<HistoryEnd[]>('plumpos history ended --json', OTHER), [
    { status: 143, cause: 'signal' },
    { status: 143, cause: 'exit' },
    { status: 127, cause: 'unstarted', command: 'no-such-program' },
  ]);
});

test.serial('batch --summary prints the median and the maximum', async (t) => {
  const { stderr } = await rig.sh(`plumpos batch -j1 --summary ${spike('{}M')} ::: 10 90 40`);
  const line = /^plumpos batch: median \/ maximum of 3 jobs: time .* s, CPU .* %, memory (\d+) MB \/ (\d+) MB\n$/;
  const [, median = 0, max = 0] = line.exec(stderr)?.map(Number) ?? [];
  t.true(median > 35 && median < 55 && max > 85 && max < 105, stderr);
});

test.serial("a batch's second try sees the same variables as its first", async (t) => {
  const { stdout } = await rig.sh(
    "plumpos batch --retries 2 'env >env.$(ls env.* | wc -l); exit {}' ::: 1; diff env.0 env.1; echo $?",
  );
  t.is(String(stdout), '0\n');
});

test.serial('a batch that reserves more CPUs than any member has fails once, and writes no job log', async (t) => {
  const { stdout } = await rig.sh(
    'plumpos batch --cores 500 --joblog wide.log true ::: 1 2 3 2>&1; echo $?; ls wide.*',
  );
  t.regex(String(stdout), /^[^\n]*--cores reserves 500, no member has more than \d+[^\n]*\n1\n$/);
});
