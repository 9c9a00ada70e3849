// The resource limits of a job.
import test from 'ava';
import { jobLimits } from '#runtime/jobs/job/core/job-limits.ts';
import { parseLimits, readLimits } from '#runtime/jobs/job/linux/process-limits.ts';

const INFINITY = String(2n ** 64n - 1n);

test("a job gets the requested limits, capped by its caller's hard limits", (t) => {
  const caller = [
    { resource: 7, soft: '1024', hard: '4096' },
    { resource: 8, soft: '8388608', hard: '8388608' },
  ];
  const limits = (resource: number, soft: string, hard: string) =>
    jobLimits([{ resource, soft, hard }], caller).find((limit) => limit.resource === resource);
  t.deepEqual(limits(7, '512', '2048'), { resource: 7, soft: '512', hard: '2048' });
  t.deepEqual(limits(8, INFINITY, INFINITY), { resource: 8, soft: '8388608', hard: '8388608' });
  t.is(limits(9, '1', INFINITY), undefined, 'the kernel knows no such limit');
  t.deepEqual(jobLimits([], caller), caller, "the defaults are the caller's limits, not the agent's");
});

test('a job cannot raise its priority, even if its caller can', (t) => {
  const caller = [13, 14].map((resource) => ({ resource, soft: '40', hard: INFINITY }));
  t.deepEqual(jobLimits(caller, caller), [
    { resource: 13, soft: '20', hard: '20' },
    { resource: 14, soft: '0', hard: '0' },
  ]);
});

test('/proc/PID/limits is parsed', (t) => {
  const text = [
    'Limit                     Soft Limit           Hard Limit           Units     ',
    'Max cpu time              unlimited            unlimited            seconds   ',
    'Max file size             18446744073709551614 unlimited            bytes     ',
    'Max data size             0                    99                   ',
  ];
  t.deepEqual(parseLimits(`${text.join('\n')}\n`), [
    { resource: 0, soft: INFINITY, hard: INFINITY },
    { resource: 1, soft: '18446744073709551614', hard: INFINITY },
    { resource: 2, soft: '0', hard: '99' },
  ]);
  t.is(readLimits(process.pid).length, 16);
});

test('an open-files limit above the maximum of a node is lowered to it, so that the job can start there', (t) => {
  const limit = (soft: string, hard: string) => [{ resource: 7, soft, hard }];
  t.deepEqual(jobLimits([], limit('1024', '1073741816')), limit('1024', '1048576'));
  t.deepEqual(jobLimits([], limit('1073741816', '1073741816')), limit('1048576', '1048576'));
});
