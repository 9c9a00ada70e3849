// Tests how `plumpos soak migrate` tracks the location of a job and the faults that may end it.
import test from 'ava';
import { LiveJob } from '../../soak/migrate/live-job.ts';

const FAILED = { kind: 'failed', cause: 'n2 did not answer' } as const;
const done = (to: string) => ({ kind: 'done', from: 'n1', to, frozenMs: 1, totalMs: 2 }) as const;

function jobOn(host: string | undefined): LiveJob {
  const job = new LiveJob({ id: 's0-1', kind: 'perl', ticks: 4, where: '--now' });
  job.host = host;
  return job;
}

test('a job may be on its host and on its target, and anywhere after a failed move', (t) => {
  const job = jobOn('n1');
  const places = () => ['n1', 'n2', 'n3'].filter((member) => job.mayBeOn(member)).join();
  t.is(places(), 'n1');
  job.beginMove('n2');
  t.is(places(), 'n1,n2');
  job.endMove(done('n2'));
  t.is(places(), 'n2');
  job.beginMove('n1');
  job.endMove(FAILED);
  t.is(places(), 'n1,n2,n3');
});

test('a fault explains the loss of a job only until a later move has succeeded', (t) => {
  const job = jobOn('n1');
  const harmed = { killedHosts: ['n2'], powerCuts: 1, isCriuKilled: true, isHomeKilled: false };
  job.beginMove('n2');
  job.hostLosesPower('n2');
  job.losesDumpingCriu();
  job.endMove(done('n2'));
  t.deepEqual(job.harm, harmed, 'the move may have finished just before the fault');
  job.beginMove('n1');
  job.endMove(FAILED);
  t.deepEqual(job.harm, harmed);
  job.beginMove('n1');
  job.endMove(done('n1'));
  t.deepEqual(job.harm, { ...harmed, killedHosts: [], isCriuKilled: false });
});
