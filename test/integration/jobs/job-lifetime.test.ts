// Tests that a job's background processes outlive its program, and that signals reach whom they would reach at home.

import { writeFileSync } from 'node:fs';
import test from 'ava';
import { HomeRig } from '../../helpers/jobs/home-room.ts';

// Set up in a hook, so that a run that matches no test of this file does not pay for it.
let rig: HomeRig;
test.before(async () => {
  rig = await HomeRig.open();
});
test.after.always(() => rig[Symbol.asyncDispose]());

const FUNCTIONS = `
await() { until [ -e "$1" ]; do sleep 0.05; done; }
await_no_jobs() { until [ "$(plumpos ps --json)" = '[]' ]; do sleep 0.1; done; }
export -f await
cd "$(mktemp -d -p .)"
`;

/** Runs a bash script in a new directory, and returns its output. */
async function bash(script: string): Promise<string> {
  writeFileSync(rig.path('work-here/script'), FUNCTIONS + script);
  return `${(await rig.sh('timeout -s KILL 100 bash script')).stdout}`;
}

test.serial('the caller gets the status at once, and a background process still reaches its output', async (t) => {
  const script = `
    { plumpos run bash -c 'echo first; (await go; echo last) & exit 3'; echo "status $?"; touch go; } | cat
    await_no_jobs`;
  t.is(await bash(script), 'first\nstatus 3\nlast\n');
});

test.serial('a daemon does not hold up a command substitution, and plumpos kill ends it', async (t) => {
  const script = `
    pid=$(plumpos run bash -c 'setsid bash -c "await go; touch alive; exec sleep 1000" &>/dev/null </dev/null &' 2>&1 & echo $!; wait)
    plumpos wait $pid; echo "status $?"
    sleep 1.5; touch go; await alive
    plumpos kill $pid; await_no_jobs; echo ended`;
  t.is(await bash(script), 'status 0\nended\n');
});

test.serial('background processes survive a restart of the agent', async (t) => {
  await bash("plumpos run bash -c '(await ../restarted; touch ../survived) &>/dev/null &' &>/dev/null");
  await rig.killAgent();
  await rig.startAgent();
  t.is(await bash('sleep 1.5; touch ../restarted; await ../survived; await_no_jobs; echo survived'), 'survived\n');
});

test.serial('plumpos kill ends the children of a running program too', async (t) => {
  const script = `
    plumpos run bash -c 'sleep 1000 & touch ready; wait' & await ready
    plumpos kill $!; wait $!; echo "status $?"; await_no_jobs`;
  t.is(await bash(script), 'status 143\n');
});

/** A program and its child, which both report SIGUSR1 and run until the file `stop` exists. */
const FAMILY = `
cat >family <<'END'
(trap 'echo child >>got' USR1; echo ready; await stop) &
trap 'echo program >>got' USR1
touch runs; await stop; wait
END
set -m
plumpos run bash family >>out & job=$!
await runs; until [ -s out ]; do sleep 0.05; done
lines() { until [ "$(cat got 2>/dev/null | wc -l)" -ge $1 ]; do sleep 0.05; done; }
`;

test.serial(
  "a signal to the deputy's group reaches the job's group, and one to its PID only the program",
  async (t) => {
    const script = `${FAMILY}
    kill -USR1 $job; lines 1
    kill -USR1 -- -$job; lines 3
    kill -USR1 $job; lines 4
    kill -USR1 -- -$job; lines 6
    touch stop; wait $job; sort got | uniq -c | tr -s ' '`;
    t.is(await bash(script), ' 2 child\n 4 program\n');
  },
);

test.serial("timeout ends a script's current command, so that the script's trap runs", async (t) => {
  // The program may run before its deputy forwards signals, but its output arrives only afterwards.
  const script = `
    exec 2> >(read; touch ready; cat >/dev/null)
    timeout 1000 plumpos run bash -c 'trap "echo trapped; exit" TERM; sh -c "echo >&2; exec sleep 1000"; :' &
    await ready; kill -ALRM $!; wait $!; echo "status $?"`;
  t.is(await bash(script), 'trapped\nstatus 124\n');
});
