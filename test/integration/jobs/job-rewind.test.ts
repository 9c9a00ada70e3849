// Tests how a deputy serves a job that has gone back in time. Here each new copy starts from the beginning, as with
// `--retries`. The programs are built with ASan and UBSan.
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import test from 'ava';
import { JobRig } from '../../helpers/jobs/job-room.ts';

let rig: JobRig;
test.before(async () => {
  rig = await JobRig.open({ sanitized: true });
});
test.after.always(() => rig[Symbol.asyncDispose]());

/**
 * Runs a command whose job calls `halt` wherever its host is to fail. Each call happens only once, and is followed by a
 * new copy. `first` succeeds only in the first copy.
 */
async function withLosses(
  losses: number,
  command: (job: (script: string) => string) => string,
  change = (record: string) => record,
) {
  const cwd = mkdtempSync(`${rig.folder}/work-`);
  const functions = [
    'halt() { [ -e halted$1 ] || { sleep 0.3; touch halted$1; sleep 60; }; }',
    'first() { [ ! -e halted0 ]; }',
  ];
  const job = (script: string) => {
    writeFileSync(`${cwd}/job.sh`, [...functions, script].join('\n'));
    return `TMPDIR=${cwd} plumpos run --retries ${losses} bash job.sh`;
  };
  const ended = rig.sh(`bash --norc -c '${command(job)}'`, { cwd });
  let [id, copy] = ['', ''];
  for (let loss = 0; loss < losses; loss++) {
    while (!existsSync(`${cwd}/halted${loss}`)) await pause(20);
    id ||= copy = rig.jobs.at(-1) as string;
    process.kill(rig.firstPid(copy), 'SIGKILL');
    copy = (await rig.launch((rig.specifications.get(id) ?? []).map(change))).id;
    rig.route(id, `local ${rig.shimSocket(copy)}`);
  }
  const { status, stdout, stderr } = await ended;
  const kept = readdirSync(cwd).filter((name) => name.startsWith('plumpos-'));
  return { status, out: `${stdout}`, stderr, kept: kept.map((name) => readFileSync(`${cwd}/${name}`, 'utf8')), cwd };
}

test.serial('a stream that is larger than every buffer passes two losses with each byte once', async (t) => {
  const script = 'head -c 700001; halt 0; head -c 900000; halt 1; cat';
  const result = await withLosses(2, (job) => `seq 400000 | ${job(script)} | cmp - <(seq 400000)`);
  t.like(result, { status: 0, out: '', stderr: '', kept: [] });
});

test.serial('input that had ended is replayed with its end, also on another descriptor', async (t) => {
  const script = 'a=$(cat); b=$(cat <&3); echo $a >&2; halt 0; echo $a $b';
  const result = await withLosses(1, (job) => `echo one | ${job(script)} 3< <(echo two)`);
  t.like(result, { status: 0, out: 'one two\n', stderr: 'one\n', kept: [] });
});

test.serial('a loss during the repetition itself repeats nothing', async (t) => {
  const result = await withLosses(2, (job) => job('echo 1; first || halt 1; echo 2; halt 0; echo 3'));
  t.like(result, { status: 0, out: '1\n2\n3\n', stderr: '', kept: [] });
});

test.serial(
  'different output continues at a whole line, fails its job, and has its second version in a file',
  async (t) => {
    const result = await withLosses(1, (job) => job('first && echo 1 early || echo 1 much later; halt 0; echo 2'));
    t.like(result, { status: 1, out: '1 early\n2\n', kept: ['1 much later\n'] });
    t.regex(result.stderr, /^plumpos run: warning: the job fails, because it repeated its work .* is in \/\S+\n$/);
  },
);

test.serial('output that ends before it has caught up is not lost', async (t) => {
  const result = await withLosses(1, (job) => job('first && seq 5; halt 0; echo result'));
  t.like(result, { status: 1, out: '1\n2\n3\n4\n5\n', kept: ['result\n'] });
});

test.serial("a warning does not overwrite the job's own stderr file", async (t) => {
  const script = 'echo mine >&2; first && echo a || echo b; halt 0; sleep 0.3; echo more >&2';
  const { cwd } = await withLosses(1, (job) => `${job(script)} 2>errors; true`);
  t.regex(readFileSync(`${cwd}/errors`, 'utf8'), /^mine\nmore\nplumpos run: warning: .*\n$/);
});

test.serial('a job whose input could not be kept ends instead of getting other input', async (t) => {
  const broken = (run: string) => run.replace(/^TMPDIR=\S+/, 'TMPDIR=/nonexistent');
  const { status, stderr } = await withLosses(1, (job) => `echo one | ${broken(job('cat; halt 0'))}`);
  t.is(status, 125);
  t.regex(stderr, /cannot keep the job's input.*\n.*the job cannot continue: the input that it needs again/);
});

test.serial('ASan and UBSan reported no errors', (t) => {
  t.deepEqual(rig.found, []);
});

test.serial('a job that starts again gets the files that were replaced meanwhile from its deputy', async (t) => {
  const script = 'a=$(cat); b=$(cat <&3); first && sed -i s/o/X/ one two; halt 0; echo $a $b';
  const asPipes = (record: string) => record.replace(/^fd=0:file:.*/, 'fd=0:pipe').replace(/^extra=3:.*/, 'extra=3:in');
  const result = await withLosses(1, (job) => `echo one >one; echo two >two; ${job(script)} <one 3<two`, asPipes);
  t.like(result, { status: 0, out: 'one two\n', stderr: '' });
});

test.serial('the shim starts no job whose file name leads to another file', async (t) => {
  const records = ['uid=0', 'gid=0', 'fd=0:file:0:0:1:/etc/passwd', 'arg=true'];
  t.regex((await rig.launch(records)).line, /^failed stdin 116 /);
});
