// CRIU's zdtm tests run as ordinary processes, are captured and migrated, and then check their own kernel state.
import path from 'node:path';
import test from 'ava';
import { migrate, upForJobs } from '../../helpers/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab.ts';
import { zdtmPrograms } from '../../helpers/zdtm.ts';

const MOVED =
  `busyloop00 child_subreaper clone_fs cow00 cwd00 eventfs00 fd_offset file_append file_cloexec file_shared fpu00
  fpu02 futex grow_map02 grow_map03 maps02 maps05 maps06 maps_file_prot mem-touch membarrier mmx00 mprotect00 oom_score_adj
  pdeath_sig pipe00 pipe01 pipe02 pipe03 poll pstree rlimits00 rseq00 selfexe00 sigaltstack sigtrap01 sleeping00 sse20
  stopped thp_disable timers timers01 uptime_grow vdso01 wait00 write_read00 write_read02`.split(/\s+/);

const REFUSED = {
  child_opened_proc: /belongs to another process/,
  epoll: /watches a closed descriptor/,
  fdt_shared: /shares its descriptor table/,
  file_fown: /signal-driven I\/O/,
  file_locks00: /holds a lock/,
  posix_timers: /POSIX timer/,
  session00: /another process group/,
  sigpending: /a thread has a pending signal/,
  sockets_spair: /is a socket/,
  timerfd: /timerfd/,
  zombie00: /has not been waited for/,
};

const lab = new LabUnderTest();
test.before(async () => {
  const programs = await zdtmPrograms([...MOVED, ...Object.keys(REFUSED)]);
  await upForJobs(lab, ['n1']);
  await lab.settle('head', ['head alive', 'n1 alive']);
  await lab.ok('copy', path.join(programs, 'programs.tar'), 'head:/home/alice/programs.tar');
  await lab.on('head', 'tar', '-C', '/home/alice', '-xf', '/home/alice/programs.tar');
});
test.after.always(() => lab[Symbol.asyncDispose]());

/** Starts a test, tries to migrate it, and then lets it check its state. */
async function tryToMigrate(name: string) {
  // `poll` fails if its migration takes longer than this many seconds.
  const program = `ZDTM_DELTA=600 ../programs/${name} $(cat ../programs/${name}.args) >log 2>&1 </dev/null`;
  const ended = lab.as(
    'head',
    'alice',
    `mkdir ${name}; cd ${name}; ${program} & echo $! >pid; wait $!; echo status $?; cat log`,
  );
  const isReady = `[ -s ${name}/pid ] && { [ -L ${name}/ready ] || ! kill -0 $(cat ${name}/pid); }`;
  const pid = Number((await lab.as('head', 'alice', `until ${isReady}; do sleep 0.1; done; cat ${name}/pid`)).stdout);
  const { stderr: refusal } = await migrate(lab, pid, 'n1');
  await lab.exec('head', ['kill', String(pid)]);
  const { stdout } = await ended;
  return { refusal, stdout, hasPassed: /^status 0\n[^]*: PASS\n/.test(stdout) && !/: (FAIL|ERR|SKIP):/.test(stdout) };
}

for (const name of MOVED)
  test.serial(`zdtm's ${name} passes after a capture and a migration`, async (t) => {
    const { stdout, ...outcome } = await tryToMigrate(name);
    t.deepEqual(outcome, { refusal: '', hasPassed: true }, stdout);
  });

for (const [name, reason] of Object.entries(REFUSED))
  test.serial(`zdtm's ${name} is refused with the reason, and passes at home`, async (t) => {
    const { refusal, stdout, hasPassed } = await tryToMigrate(name);
    t.regex(refusal, new RegExp(`cantmove: .*${reason.source}`));
    t.true(hasPassed, stdout);
  });
