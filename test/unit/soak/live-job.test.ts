// Tests how `plumpos soak migrate` tracks the location and readiness of a job.
import test from 'ava';
import type { JobView } from '#runtime/model/job.ts';
import type { JobsSnapshot } from '../../soak/migrate/jobs-on-head.ts';
import { LiveJob } from '../../soak/migrate/live-job.ts';

const plan = { id: 's0-1', kind: 'perl', ticks: 4, where: '--best' } as const;
const snapshot = (view: Partial<JobView>): JobsSnapshot => ({
  jobs: [{ pid: 7, id: '0123abcd', state: 'running', host: 'n1', ...view } as JobView],
  pids: { 's0-1': 7 },
  ended: new Set(),
});

function observedJob(view: Partial<JobView>): LiveJob {
  const job = new LiveJob(plan);
  job.update(snapshot(view));
  return job;
}

test('a job may be on a member if that is its host, it is in transit, or its host is unknown', (t) => {
  t.true(new LiveJob(plan).mayBeOn('n2'));
  t.true(observedJob({}).mayBeOn('n1'));
  t.false(observedJob({}).mayBeOn('n2'));
  t.true(observedJob({ state: 'moving' }).mayBeOn('n2'));
  const asked = observedJob({});
  asked.asked = ['n1', 'n2'];
  t.true(asked.mayBeOn('n2'));
  t.false(asked.mayBeOn('n3'));
});

test('only a running job that is not migrating is ready for a migration', (t) => {
  t.false(new LiveJob(plan).ready);
  t.true(observedJob({}).ready);
  t.false(observedJob({ state: 'moving' }).ready);
  const job = observedJob({});
  job.update({ jobs: undefined, pids: {}, ended: new Set() });
  t.true(job.ready, 'a snapshot without an answer from the agent keeps the last state');
  job.update({ jobs: [], pids: { 's0-1': 7 }, ended: new Set(['s0-1']) });
  t.false(job.ready);
});
