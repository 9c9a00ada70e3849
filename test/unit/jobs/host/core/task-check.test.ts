import test from 'ava';
import {
  checkRestored,
  checkThreads,
  type Expected,
  type RestoredMount,
  type RestoredTask,
} from '#runtime/jobs/host/core/task-check.ts';
import { jobSpec } from '../../../../helpers/jobs/job-spec.ts';

const host = { net: 'net:[1]', mnt: 'mnt:[1]', pid: 'pid:[1]', ipc: 'ipc:[1]', uts: 'uts:[1]', user: 'user:[1]' };
const inside = { ...host, net: 'net:[2]', mnt: 'mnt:[2]', pid: 'pid:[2]', ipc: 'ipc:[2]', uts: 'uts:[2]' };
const files = ['/', '/home/alice', '/home/alice/log', '/usr/bin/awk'];
const expected: Expected = {
  spec: jobSpec(),
  dump: {
    quiet: { stopped: [], locks: [] },
    bytes: 1,
    frozenMs: 1,
    tasks: [{ pid: 4711, name: 'awk', stopped: false, files: [...files, '/tmp/gone (deleted)'] }],
  },
  net: 'net:[2]',
  hasLockFilter: true,
  host,
  mounts: [
    { path: '/', type: 'fuse.homefs' },
    { path: '/sys', type: 'sysfs' },
    { path: '/proc/kcore', type: 'tmpfs' },
    { path: '/proc/keys', type: 'tmpfs', optional: true },
  ],
};
const task: RestoredTask = {
  pid: 4711,
  name: 'awk',
  state: 'T',
  uids: [1000, 1000, 1000, 1000],
  gids: [1000, 1000, 1000, 1000],
  groups: [44, 1000],
  noNewPrivileges: true,
  filters: 2,
  oomProtected: false,
  capabilities: ['0000000000000000'],
  files,
  root: '/',
  namespaces: inside,
  realTime: false,
};
const mounts: RestoredMount[] = [
  { path: '/', type: 'fuse.homefs', options: ['rw', 'nosuid', 'nodev'] },
  { path: '/sys', type: 'sysfs', options: ['ro', 'nosuid', 'nodev'] },
  { path: '/proc/kcore', type: 'tmpfs', options: ['rw', 'nosuid'] },
];

test('an unchanged job passes the check, even if its deleted files have new names', (t) => {
  t.deepEqual(checkRestored([task], mounts, expected), []);
  const renamed = [...files, '/tmp/x.cr.1.ghost (deleted)', '/tmp/gone'];
  t.deepEqual(checkRestored([{ ...task, files: renamed }], mounts, expected), []);
});

test('a task may hold a file under the name that another task of the job used', (t) => {
  const other = { pid: 4712, name: 'awk', stopped: false, files: [...files, '/home/alice/other-name'] };
  const both = { ...expected, dump: { ...expected.dump, tasks: [...expected.dump.tasks, other] } };
  const swapped = { ...task, files: other.files };
  t.deepEqual(checkRestored([swapped, { ...swapped, pid: 4712 }], mounts, both), []);
  t.regex(
    checkRestored([swapped], mounts, expected).join(),
    /holds \/home\/alice\/other-name, which was not open at the dump/,
  );
});

test('forged credentials, files, namespaces and tasks are each detected', (t) => {
  const forged: [Partial<RestoredTask>, RegExp][] = [
    [{ uids: [0, 0, 0, 0] }, /has uid 0/],
    [{ uids: [1000, 0, 1000, 1000] }, /has uid/],
    [{ gids: [42, 42, 42, 42] }, /has gid 42/],
    [{ groups: [44, 1000, 6] }, /has groups/],
    [{ noNewPrivileges: false }, /may gain privileges/],
    [{ capabilities: ['0000000000000000', '000001ffffffffff'] }, /has capabilities/],
    [{ files: [...files, '/etc/shadow'] }, /holds \/etc\/shadow/],
    [{ files: [...files, '/proc/sysrq-trigger'] }, /holds \/proc\/sysrq-trigger/],
    [{ root: '/home/alice/like-a-root' }, /has the root directory \/home\/alice\/like-a-root/],
    [{ filters: 1 }, /has no seccomp filter/],
    [{ realTime: true }, /may use real-time scheduling/],
    [{ state: 'R' }, /not stopped/],
    [{ name: 'sh' }, /is called 'sh'/],
    [{ namespaces: { ...inside, net: 'net:[1]' } }, /another network/],
    [{ namespaces: { ...inside, pid: host.pid } }, /host's pid namespace/],
    [{ namespaces: { ...inside, user: 'user:[9]' } }, /user namespace/],
    [{ pid: 4712 }, /task 4712 is not in the dump record/],
  ];
  for (const [change, complaint] of forged)
    t.regex(checkRestored([{ ...task, ...change }], mounts, expected).join(), complaint);
  t.regex(checkRestored([], mounts, expected).join(), /task 4711 is missing/);
});

test('a thread with different credentials is detected', (t) => {
  t.deepEqual(checkThreads([task, task], expected), []);
  const root = { ...task, pid: 4713, uids: [1000, 0, 0, 0], capabilities: ['000001ffffffffff'] };
  t.regex(checkThreads([task, root], expected).join(), /thread 4713 has uid.*thread 4713 has capabilities/);
});

test('extra mounts, missing mounts and unsafe mount options are detected', (t) => {
  const check = (changed: readonly RestoredMount[]) => checkRestored([task], changed, expected).join();
  t.regex(check([...mounts, { path: '/mnt', type: 'devtmpfs', options: ['nosuid', 'nodev'] }]), /was not mounted/);
  t.regex(check(mounts.slice(0, 2)), /kcore .* is not mounted any more/);
  t.regex(
    check([{ ...mounts[0]!, options: ['rw', 'nodev'] }, ...mounts.slice(1)]),
    /allows setuid programs or devices/,
  );
  t.regex(
    check([{ ...mounts[0]!, options: ['rw', 'nosuid'] }, ...mounts.slice(1)]),
    /allows setuid programs or devices/,
  );
  t.regex(check([mounts[0]!, { ...mounts[1]!, options: ['nosuid', 'nodev'] }, mounts[2]!]), /is writable/);
  t.is(check([...mounts, { path: '/proc/keys', type: 'tmpfs', options: ['nosuid'] }]), '');
});
