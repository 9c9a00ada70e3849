// Tests that a job gets every descriptor that its caller passed on, and that it takes part in make's jobserver.

import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { JobRig } from '../../helpers/jobs/job-room.ts';

// Set up in a hook, so that a run that matches no test of this file does not pay for it.
let rig: JobRig;
test.before(async () => {
  rig = await JobRig.open();
});
test.after.always(() => rig[Symbol.asyncDispose]());

let directories = 0;

/** Runs a bash script as an ordinary user in a new directory, and returns all that it printed. */
async function bash(script: string, files: Readonly<Record<string, string>> = {}): Promise<string> {
  const cwd = path.join(rig.folder, `work-${directories++}`);
  mkdirSync(cwd);
  chmodSync(cwd, 0o777);
  for (const [name, text] of Object.entries({ ...files, script })) writeFileSync(path.join(cwd, name), text);
  const { stdout, stderr } = await rig.sh('exec timeout -s KILL 60 bash script', { uid: 1234, cwd });
  return `${stdout}${stderr.replaceAll('plumpos run: started\n', '')}`;
}

/** Returns the kinds of the last job's extra descriptors. Higher ones than the tests use come from the test runner. */
const lastExtras = () =>
  (rig.requests.findLast((request) => request.has('fd'))?.get('extra') ?? [])
    .map((extra) => extra.split(':', 2))
    .flatMap(([fd, kind]) => (Number(fd) <= 200 ? `${fd}:${kind}` : []));

test.serial('process substitution works in any part of an argument, in both directions', async (t) => {
  const before = rig.jobs.length;
  t.is(await bash('plumpos run diff <(echo a) <(echo b); echo $?'), '1c1\n< a\n---\n> b\n1\n');
  t.is(await bash('plumpos run dd status=none if=<(seq 300000) of=>(wc -l) | cat'), '300000\n');
  t.is(rig.jobs.length, before + 2);
});

test.serial("files keep their numbers and offsets, and the shell continues at the job's offset", async (t) => {
  const script = `
    exec 5<list
    read -u 5 a
    plumpos run bash -c 'read -u 5 b; echo "job $b" >&3; echo more >&200; ls /dev/fd/7/list' 3>out 200>>log 7<.
    read -u 5 c
    echo "$a $c"; cat out log`;
  t.is(await bash(script, { list: 'one\ntwo\nthree\n' }), '/dev/fd/7/list\none three\njob two\nmore\n');
  t.deepEqual(lastExtras(), ['3:file', '5:file', '7:file', '200:out']);
});

test.serial('duplicates keep the order of writes, and two opens of one file keep their own offsets', async (t) => {
  t.is(await bash("plumpos run sh -c 'echo 1; echo 2 >&3; echo 3' 3>&1"), '1\n2\n3\n');
  t.deepEqual(lastExtras(), ['3:same']);
  const twice = "plumpos run sh -c 'read a <&3; read b <&4; read c <&5; echo $a $b $c' 3<list 4<list 5<&4";
  t.is(await bash(twice, { list: 'one\ntwo\n' }), 'one one two\n');
});

test.serial('a job leaves a pipe that it does not read to the loop that started it', async (t) => {
  t.is(await bash('while read -u 3 n; do plumpos run echo $n; done 3< <(seq 3)'), '1\n2\n3\n');
});

test.serial('the reader of a descriptor sees its end while the job still runs', async (t) => {
  const job = "plumpos run sh -c 'echo early >&3; exec 3>&-; until [ -e seen ]; do sleep 0.05; done; echo late'";
  t.is(await bash(`{ ${job} 3>&1 >&4 | { cat; touch seen; }; } 4>&1`), 'early\nlate\n');
});

test.serial('a descriptor that cannot be forwarded is passed on itself, unless the job is sent away', async (t) => {
  const fifo = 'mkfifo slots; exec 3<>slots; echo token >&3';
  t.is(await bash(`${fifo}; plumpos run sh -c 'read x <&3; echo "$x back" >&3'; read y <&3; echo $y`), 'token back\n');
  t.deepEqual(lastExtras(), ['3:real']);
  t.is(await bash(`${fifo}; plumpos run sh -c 'echo free >&3'; head -2 <&3`), 'token\nfree\n');
  t.deepEqual(lastExtras(), ['3:out'], 'a command that only inherits the FIFO can run anywhere');
  await bash(`${fifo}; plumpos run --on n1 sh -c 'read x <&3'`);
  t.deepEqual([lastExtras(), rig.requests.findLast((request) => request.has('fd'))?.get('dropped')], [[], ['3']]);
});

test.serial("a lock that the job takes on an inherited descriptor is the caller's lock", async (t) => {
  t.is(await bash('exec 9>guard; plumpos run flock 9; flock -n guard echo free || echo held'), 'held\n');
});

/** A client of the jobserver that holds two tokens at once, as a parallel make does, and then returns them. */
const CLIENT = `
IFS=, read -r from to <<<"\${MAKEFLAGS##*--jobserver-auth=}"
read -rN1 -u "$from" one && read -rN1 -u "$from" two && printf %s "$one$two" >&"$to"
`;

test.serial("a job takes tokens from its caller's jobserver and returns all of them", async (t) => {
  const pipe = `
    mkfifo slots; exec 9<>slots 3<slots 4>slots; printf +++ >&4
    MAKEFLAGS='-j4 --jobserver-auth=3,4' plumpos run bash client 9>&-; echo $?
    echo . >&4; head -1 <&3`;
  t.is(await bash(pipe, { client: CLIENT }), '0\n+++.\n');
  const named = `
    mkfifo slots; exec 9<>slots; printf ++ >&9
    MAKEFLAGS="-j3 --jobserver-auth=fifo:$PWD/slots" plumpos run bash client 9>&-; echo $?
    echo . >&9; head -1 <&9`;
  t.is(await bash(named, { client: CLIENT }), '0\n++.\n');
});

test.serial('a job that needs no token takes none from the jobserver', async (t) => {
  const script = `
    mkfifo slots; exec 9<>slots; printf + >&9
    export MAKEFLAGS="-j2 --jobserver-auth=fifo:$PWD/slots"
    plumpos run sh -c 'sleep 0.3; touch runs; until [ -e go ]; do sleep 0.05; done' 9>&- &
    until [ -e runs ]; do sleep 0.05; done
    echo . >&9; head -1 <&9; touch go; wait`;
  t.is(await bash(script), '+.\n');
});
