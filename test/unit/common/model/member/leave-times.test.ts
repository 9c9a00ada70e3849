// The shutdown timeouts must agree with each other and with the shutdown script.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { LEAVE_TIMES } from '#runtime/common/model/member/leave-times.ts';

const SHUTDOWN = path.resolve(import.meta.dirname, '../../../../../rootfs/root/usr/lib/plumpos/boot/shutdown');

test('each shutdown timeout is longer than the steps that it waits for', (t) => {
  const { guests, ownJobs, agent, killed, asked } = LEAVE_TIMES;
  // The slowest part of the final cleanup is waiting 10 s for an unkillable task (jobs/host/guest.ts).
  t.true(guests + ownJobs + 10_000 < agent);
  t.true(agent < killed && killed < asked);
});

test('the shutdown script gives the agent its time, and ends before it forces the power-off', (t) => {
  const script = readFileSync(SHUTDOWN, 'utf8');
  const number = (pattern: RegExp) => Number(pattern.exec(script)?.[1]);
  const msPerUnit = number(/seq \$\(\(\$2 \* (\d+)\)\)/) * number(/sleep ([\d.]+)\s+done/) * 1000;
  const forAgent = number(/wait_for_exit "\$agent" (\d+)/) * msPerUnit;
  const forReport = number(/wait_for_exit "\$report" (\d+)/) * msPerUnit;
  t.is(forAgent, LEAVE_TIMES.killed);
  t.true(forAgent + forReport < number(/sleep (\d+)\s+echo \$how/) * 1000);
});
