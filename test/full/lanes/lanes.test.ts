// A job that starts in the lane of the previous one has every guarantee of any other job.
import test from 'ava';
import { KILL_RELAY, KILL_RUNNERS, killAgent } from '../../helpers/lab/agents.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';
import { leftOver } from '../../helpers/lab/left-over.ts';
import { batchUnderFaults } from '../../soak/batch/batch-under-faults.ts';

const NODES = ['n1', 'n2'];
const lab = new LabUnderTest();

test.before(() => upForJobs(lab, NODES, ...nativeOr()));
test.after.always(() => lab[Symbol.asyncDispose]());
test.afterEach.always(() => endLanes());

async function alice(script: string): Promise<string> {
  const { status, stdout, stderr } = await lab.as('head', 'alice', script);
  if (status !== 0) throw new Error(`${script} ended with ${status}: ${stderr}`);
  return stdout.trim();
}

/** A directory whose record belongs to an earlier job is a lane that waits. */
async function untilLanes(name: string, count: number): Promise<void> {
  // A job stays in the journal until home has its host's answer about the lane. No job gets the lane before that.
  await lab.until(
    () => lab.on('head', 'sh', '-c', 'ls /run/plumpos/jobs /var/lib/plumpos/jobs | grep -F .json; true'),
    (found) => found === '',
  );
  const script = `cd /run/plumpos/guests; for at in *; do [ ! -e "$at" ] || grep -qs "\\"id\\":\\"\${at%-*}" "$at/record.json" || echo; done | wc -l`;
  await lab.until(
    () => lab.on(name, 'sh', '-c', script),
    (found) => Number(found) === count,
  );
}

async function endLanes(): Promise<void> {
  await lab.answer('head', '/v1/ctl', { body: { lingerSeconds: 0 } });
  for (const name of ['head', ...NODES]) await untilLanes(name, 0);
  await lab.answer('head', '/v1/ctl', { body: { lingerSeconds: 60 } });
}

/** Runs a job that leaves a lane, and returns its address. The next job has the same one only in that lane. */
async function leaveLane(name: string, script = 'true'): Promise<string> {
  const address = await alice(`plumpos run --on ${name} sh -c '${script}; hostname -I'`);
  await untilLanes(name, 1);
  return address;
}

for (const name of ['head', 'n1'])
  test.serial(
    `the next job on ${name} has its own PID and sandbox, and finds nothing of the previous one`,
    async (t) => {
      const litter = 'touch /dev/shm/left; ipcmk -M 4096 >/dev/null; (sleep 0.3 &)';
      const address = await leaveLane(name, litter);
      const look = `hostname -I; ls /dev/shm /dev/.plumpos; ipcs -m | grep -c alice; set -- /proc/[0-9]*; echo $#; echo $$`;
      const seen = await alice(`plumpos run --on ${name} sh -c '${look}' >seen & wait $!; xargs <seen; echo $!`);
      const [found, pid] = seen.split('\n');
      // The three processes are PID 1, the shell and the stand-in for its parent.
      t.is(found, `${address} /dev/.plumpos: init shim /dev/shm: 0 3 ${pid}`);
    },
  );

test.serial('a job sees what has changed at home while its sandbox was waiting', async (t) => {
  await lab.on('head', 'sh', '-c', 'echo old >/etc/lane-test; echo old >/tmp/lane-test');
  const address = await leaveLane('n1', 'cat /etc/lane-test /tmp/lane-test >/dev/null');
  await lab.on('head', 'sh', '-c', 'echo new >/etc/lane-test; echo new >/tmp/lane-test');
  t.is(
    await alice(`plumpos run --on n1 sh -c 'hostname -I; cat /etc/lane-test /tmp/lane-test' | xargs`),
    `${address} new new`,
  );
});

for (const name of ['head', 'n1'])
  test.serial(
    `a job on ${name} gets a file system that was mounted or replaced while its sandbox was waiting`,
    async (t) => {
      for (const text of ['first', 'second']) {
        await leaveLane(name);
        const mount = `mkdir -p /srv/lane; umount -l /srv/lane; mount -t tmpfs none /srv/lane; echo ${text} >/srv/lane/file`;
        await lab.on('head', 'sh', '-c', mount);
        t.is(await alice(`plumpos run --on ${name} cat /srv/lane/file`), text);
        await endLanes();
      }
      await lab.on('head', 'umount', '-l', '/srv/lane');
    },
  );

test.serial('a job that has used its network leaves it to no other job', async (t) => {
  const serve = `import socket; s = socket.create_server(("", 7000)); c = socket.create_connection(("127.0.0.1", 7000)); s.accept()[0].close()`;
  const bind = `import socket; socket.socket().bind(("", 7000))`;
  const job = `plumpos run --on n1 sh -c 'python3 -c "$0" && hostname -I' '${bind}; ${serve}'`;
  const addresses = await alice(`for n in 1 2 3; do ${job} || exit; sleep 0.5; done`);
  t.is(new Set(addresses.split(/\s+/)).size, 3);
});

test.serial('in a burst, no job gets the address of one that has sent a packet', async (t) => {
  const job = `plumpos run --on n1 bash -c 'echo >/dev/udp/192.0.2.2/9; hostname -I'`;
  const addresses = (await alice(`seq 48 | xargs -P 16 -I {} ${job}`)).split(/\s+/);
  t.deepEqual([addresses.length, new Set(addresses).size], [48, 48]);
});

test.serial('jobs with other needs follow each other in one lane', async (t) => {
  const address = await leaveLane('n1');
  for (const [options, expected] of [
    ['--scratch', 'tmpfs'],
    ['', 'none'],
    ['--cores 1 --scratch', 'tmpfs'],
    ['--mem 64M', 'none'],
  ]) {
    const look = 'hostname -I; findmnt -no FSTYPE /dev/scratch || echo none';
    t.is(await alice(`plumpos run --on n1 ${options} sh -c '${look}' 2>/dev/null | xargs`), `${address} ${expected}`);
    await untilLanes('n1', 1);
  }
  t.is((await lab.as('head', 'alice', 'plumpos run --on n1 no-such-program')).status, 127);
});

test.serial('a job in a lane is listed, signalled and migrated, and outlives both agents and relays', async (t) => {
  const address = await leaveLane('n1');
  const job = `trap "echo signalled; : >heard" USR1; echo $$ >pid; until [ -e go ]; do sleep 0.1; done; hostname -I`;
  const ended = alice(`rm -f pid go; plumpos run --on n1 sh -c '${job}' | xargs`);
  const pid = await alice('until [ -s pid ]; do sleep 0.1; done; cat pid');
  t.regex(await alice('plumpos ps'), new RegExp(`^ *${pid} .* n1 `, 'm'));
  for (const name of ['n1', 'head']) await lab.on(name, 'sh', '-c', `${killAgent(name === 'head')}; ${KILL_RELAY}`);
  await alice(`until plumpos migrate ${pid} n2 2>/dev/null; do kill -0 ${pid} || exit; sleep 1; done`);
  const signal = `kill -USR1 ${pid} && timeout 120 sh -c 'until [ -e heard ]; do sleep 0.1; done'`;
  await alice(`plumpos migrate ${pid} head && plumpos migrate ${pid} n1 && ${signal}; touch go; rm pid`);
  t.is(await ended, `signalled ${address}`);
});

for (const [what, script] of Object.entries({ ...KILL_RUNNERS, agent: killAgent(false) }))
  test.serial(`a job starts once on a host whose ${what} died while its lane was waiting`, async (t) => {
    await leaveLane('n1');
    await lab.on('n1', 'sh', '-c', script);
    t.is(await alice(`rm -f runs.txt; plumpos run --on n1 sh -c 'echo ran >>runs.txt' && cat runs.txt`), 'ran');
  });

test.serial('a lane ends when its host blocks or expels its guests', async (t) => {
  for (const command of ['block', 'expel']) {
    await leaveLane('n2');
    await lab.on('n2', 'plumpos', 'ctl', command);
    // The lane would wait for a minute.
    const rest = () => lab.on('n2', 'ls', '/run/plumpos/guests');
    t.is(await lab.poll(rest, (found) => found === '', 30), '', command);
    await lab.on('n2', 'plumpos', 'ctl', 'noblock');
  }
});

test.serial('no job of a batch runs twice while agents, relays and runners are killed and links are cut', async (t) => {
  const count = lab.isNative ? 1000 : 40;
  const { faults, problems } = await batchUnderFaults(lab, { nodes: NODES, count, tries: 1, seed: 1, say: t.log });
  t.deepEqual(problems, []);
  t.true(faults > 0);
});

test.serial('nothing is left of the lanes', async (t) => {
  t.deepEqual(await leftOver(lab, { home: 'head', nodes: NODES }), []);
});
