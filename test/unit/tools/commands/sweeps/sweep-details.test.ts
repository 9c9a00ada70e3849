// What `sweeps show` and `sweeps output --job` read from a store.
import { mkdirSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { sweepDetails } from '#runtime/tools/client/store/sweep-details.ts';
import { JobOutputReader, tailsOf } from '#runtime/tools/client/store/sweep-job-output.ts';
import { sweepDirectory } from '#runtime/tools/client/store/sweep-rows.ts';
import { storeWithSweeps } from '../../../../helpers/tools/sweep-store.ts';

test("a sweep's details leave out the jobs of other users and sweeps, and mark the slow one", (t) => {
  const store = storeWithSweeps(t, 1);
  store.run('UPDATE sweeps SET total = 9');
  for (const seq of [1, 2, 3])
    store.run("INSERT INTO sweepJobs VALUES (1, ?, 'done', 'sim', 'n1', 0, 20000, 0, 0, NULL, NULL, 1)", seq);
  const running = (job: number, seconds: number, number = 1, uid = process.getuid()) => ({
    uid,
    state: 'running',
    started: new Date(Date.now() - 1000 * seconds).toISOString(),
    label: { kind: 'sweep', number, job, command: 'sim' },
  });
  const { jobs } = sweepDetails(store, 1, [running(4, 30), running(5, 600), running(6, 1, 2), running(7, 1, 1, 4711)]);
  t.deepEqual(
    jobs.map(({ job, slow }) => `${job} ${slow}`),
    ['5 true', '4 false'],
  );
});

test('the stdout of a job is found in a sweep of an earlier release', (t) => {
  const store = storeWithSweeps(t, 1);
  mkdirSync(sweepDirectory(store, 1));
  for (const name of ['stdout', 'stderr']) writeFileSync(`${sweepDirectory(store, 1)}/${name}`, 'one\ntwo\n');
  store.run('INSERT INTO outputs VALUES (1, 2, 4, 4, 8)');
  using reader = new JobOutputReader(store, 1, 2);
  t.deepEqual(
    tailsOf(reader.next(), 100).map(({ text }) => text),
    ['two\n', ''],
  );
});
