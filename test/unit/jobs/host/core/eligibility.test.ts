import test from 'ava';
import { obstacle, textsOf } from '#runtime/common/model/obstacles/obstacle.ts';
import { type ResourceTraits, obstaclesOfTasks, type TaskTraits } from '#runtime/jobs/host/core/eligibility.ts';
import { imagesDoNotFit, mayRunAway, refusal } from '#runtime/jobs/host/core/host-rules.ts';
import { jobSpec } from '../../../../helpers/jobs/job-spec.ts';

const paths = (...targets: string[]): ResourceTraits[] => targets.map((target) => ({ target }));
const sockets = (...protocols: string[]): ResourceTraits[] =>
  protocols.map((protocol) => ({ target: 'socket:[12]', protocol }));

const task: TaskTraits = {
  pid: 7,
  name: 'prog',
  userNamespace: 'user:[1]',
  cwd: '/home/alice',
  held: [
    ...paths('/dev/null', '/dev/pts/0', '/dev/shm/x (deleted)', '/dev/zero (deleted)', '/memfd:x (deleted)'),
    ...paths('socket:[12]', 'pipe:[3]', 'net:[9]', 'anon_inode:[eventpoll]', 'anon_inode:inotify'),
    ...sockets('TCP', 'UDPv6', 'UNIX', 'UNIX-STREAM', 'NETLINK'),
  ],
  refused: [],
};
const reasons = (change: Partial<TaskTraits>) => textsOf(obstaclesOfTasks([task, { ...task, ...change }], 'user:[1]'));

test('an ordinary program can migrate', (t) => {
  t.deepEqual(reasons({}), []);
  t.deepEqual(reasons({ userNamespace: '' }), [], 'a task that has just exited is no obstacle');
});

test('each obstacle to migration is reported with the name and PID of its task', (t) => {
  const cases: [Partial<TaskTraits>, string][] = [
    [{ held: paths('anon_inode:[io_uring]') }, 'io_uring'],
    [{ held: paths('anon_inode:[perf_event]') }, 'perf_event'],
    [{ held: paths('anon_inode:bpf-map') }, 'bpf-map'],
    [{ held: paths('anon_inode:kvm-vm') }, 'kvm-vm'],
    [{ held: paths('/secretmem (deleted)') }, 'secret memory (memfd_secret)'],
    [{ held: paths('/anon_hugepage (deleted)') }, 'huge pages'],
    [{ held: sockets('AF_VSOCK') }, 'AF_VSOCK socket'],
    [{ held: sockets('MPTCP') }, 'MPTCP socket'],
    [
      { held: [{ target: 'socket:[12]', protocol: 'UNIX', peer: '/tmp/.X11-unix/X0' }] },
      'unix socket connected to /tmp/.X11-unix/X0 outside the job',
    ],
    [
      { held: [{ target: 'socket:[12]', protocol: 'UNIX', peer: '' }] },
      'unix socket connected to a program outside the job',
    ],
    [{ tracer: 'gdb' }, 'ptrace: gdb traces it'],
    [{ userNamespace: 'user:[2]' }, 'nested user namespace'],
    [{ userNamespace: 'user:[2]', held: [{ target: '/dev/null', elsewhere: 'outside' }] }, 'nested user namespace'],
    [{ cwd: '/home/alice/gone (deleted)' }, 'its directory /home/alice/gone was deleted'],
    [{ held: paths('/dev/snd/pcmC0D0p') }, 'device /dev/snd/pcmC0D0p'],
    [{ held: paths('/dev/mqueue/q') }, 'POSIX mqueue /q'],
    [{ held: [{ target: '/q', elsewhere: 'mqueue' }] }, 'POSIX mqueue /q'],
    [{ held: [{ target: '/var/log/x', elsewhere: 'outside' }] }, '/var/log/x was opened outside the job'],
    [
      { refused: [obstacle('denied-file', { path: '/usr/bin/secret' })] },
      '/usr/bin/secret could not be opened again by its user',
    ],
  ];
  for (const [change, reason] of cases) t.deepEqual(reasons(change), [`${reason} (prog, pid 7)`]);
  t.is(reasons({ held: paths('/dev/snd/a', '/dev/snd/a') }).length, 1, 'a reason is reported once');
});

test('a host refuses a reservation that exceeds its memory or needs a missing CPU feature', (t) => {
  const host = { availableBytes: 200 * 2 ** 20, totalBytes: 256 * 2 ** 20, cpuFlags: ['sse2', 'avx'] };
  const want = { token: '', uid: 1, memoryBytes: 100 * 2 ** 20, imageBytes: 0, cpuFlags: ['sse2'] };
  t.is(refusal(want, 0, host), undefined);
  t.regex(refusal(want, 100 * 2 ** 20, host)?.text ?? '', /not enough memory: 100 MB are wanted, 52 MB are free/);
  t.regex(refusal({ ...want, cpuFlags: ['avx', 'avx2'] }, 0, host)?.text ?? '', /CPU lacks avx2/);
});

test('a host with 64 MB takes a small job, and still keeps some memory for itself', (t) => {
  const host = { availableBytes: 30 * 2 ** 20, totalBytes: 56 * 2 ** 20, cpuFlags: [] };
  const want = (mb: number) => ({ token: '', uid: 1, memoryBytes: mb * 2 ** 20, imageBytes: 0, cpuFlags: [] });
  t.is(refusal(want(16), 0, host), undefined);
  t.is(refusal(want(28), 0, host)?.text, 'not enough memory: 28 MB are wanted, 23 MB are free');
});

test('a dump is refused in advance if the source lacks memory for the images', (t) => {
  const mb = 2 ** 20;
  t.is(imagesDoNotFit(100 * mb, 0, 120 * mb), undefined);
  t.is(imagesDoNotFit(10 * mb, 0, 30 * mb), undefined, 'a nearly full host can still dump a small guest');
  const sentence = 'not enough memory on its own host for its images: 612 MB are wanted, 300 MB are free';
  t.is(imagesDoNotFit(600 * mb, 100 * mb, 400 * mb)?.text, sentence);
});

test("a guest may not use its host's files or network, run as root or use real-time scheduling", (t) => {
  const files = { port: 30_000, token: 'secret', volumes: [] };
  t.true(mayRunAway(jobSpec({ files })));
  t.false(mayRunAway(jobSpec()));
  t.false(mayRunAway(jobSpec({ files, rlimits: [{ resource: 14, soft: '0', hard: '99' }] })));
  t.false(mayRunAway(jobSpec({ files, network: 'host' })));
  t.false(mayRunAway(jobSpec({ files, stays: true })));
  t.false(mayRunAway(jobSpec({ files, user: { uid: 0, gid: 0, groups: [] } })));
});
