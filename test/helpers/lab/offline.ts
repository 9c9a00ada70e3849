// Takes a lab's head offline, and lets its jobs go on meanwhile.
import { settled } from '../jobs/faulty-move/blows.ts';
import { jobsOf } from '../policy/loops.ts';

/** A job waits in this command until `releaseJobs`. That needs no file of home, which may be away. */
export const AWAIT_RELEASE = '{ sleep 9999 & wait $! || :; } 2>/dev/null';

const SLEEPERS = "grep -l '9999' /proc/[0-9]*/cmdline 2>/dev/null | cut -d / -f 3";
const sleepers = `for pid in $(${SLEEPERS}); do grep -qx sleep /proc/$pid/comm && echo $pid; done 2>/dev/null`;

/** Returns once this many jobs wait for their release, and home knows that all of its jobs have started. */
export async function untilWaiting(lab, members, count) {
  const waiting = async () =>
    (await Promise.all(members.map((name) => lab.on(name, 'sh', '-c', `${sleepers}; :`)))).join('\n');
  await lab.until(waiting, (pids) => pids.match(/\d+/g)?.length === count);
  await lab.until(
    () => jobsOf(lab),
    (jobs) => jobs.every(({ state }) => state !== 'starting'),
  );
}

export async function releaseJobs(lab, members) {
  for (const name of members) await lab.on(name, 'sh', '-c', `for pid in $(${sleepers}); do kill $pid; done; sleep 1`);
}

export const goOffline = (lab) => lab.ok('cut', 'head', '--carrier');
export const goOnline = (lab) => lab.ok('mend').then(() => settled(lab));
