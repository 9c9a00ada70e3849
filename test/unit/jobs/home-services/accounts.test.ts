// Tests the accounts of a job against a stand-in for getent, whose answers can hang or fail.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';
import { type Clock, systemClock } from '#runtime/common/base/clock.ts';
import { type Account, Accounts } from '#runtime/jobs/home-services/accounts.ts';

const CAROL = { uid: 52_000, gid: 52_000, groups: [] };
const OWN_LINE = 'carol:x:52000:52000::/net/carol:/bin/sh';

/** A file `hang-DATABASE-KEY` delays that answer while it exists, and `fail-DATABASE-KEY` has an exit status. */
const GETENT = `#!/bin/sh
cd "\${0%/*}"; shift; database=$1; shift
for key; do
  while [ -e "hang-$database-$key" ]; do sleep 0.05; done
  [ ! -e "fail-$database-$key" ] || exit "$(cat "fail-$database-$key")"
  case $database-$key in
    passwd-52000) echo 'carol:hash:52000:52000::/net/carol:/bin/sh' ;;
    passwd-member?) echo "$key:x:5300\${key#member}:52000::/:/bin/sh" ;;
    group-52000) echo 'lab:x:52000:' ;;
    group-52001) echo 'staff2:x:52001:' ;;
    group-52002) echo 'course:x:52002:member1,carol,member2' ;;
    *) exit 2 ;;
  esac
done
`;

function directoryService(t: ExecutionContext, clock: Clock) {
  const [directory, before] = [mkdtempSync(path.join(tmpdir(), 'plumpos-getent-')), process.env['PATH']];
  writeFileSync(path.join(directory, 'getent'), GETENT, { mode: 0o755 });
  process.env['PATH'] = `${directory}:${before}`;
  t.teardown(() => {
    process.env['PATH'] = before;
    rmSync(directory, { recursive: true });
  });
  const warnings: string[] = [];
  return {
    accounts: new Accounts(clock, { warn: (message) => void warnings.push(message) }),
    warnings,
    set: (name: string, text = '') => writeFileSync(path.join(directory, name), text),
    clear: (name: string) => rmSync(path.join(directory, name)),
  };
}

/** The lines of the stand-in that the job gets. */
function linesOf({ texts }: Account): string[] {
  return texts.flatMap(({ text = '' }) => text.split('\n')).filter((line) => /^\w+:x:5[23]00\d:/.test(line));
}

test.serial('a job has its user and her groups while a member hangs, and later jobs get the late names', async (t) => {
  const { accounts, warnings, set, clear } = directoryService(t, systemClock());
  const user = { ...CAROL, groups: [52_002] };
  const linesWith = async (name: string) => {
    for (; ; await wait(20)) {
      const lines = linesOf(await accounts.of(user));
      if (lines.some((line) => line.startsWith(name))) return lines;
    }
  };
  set('hang-passwd-member1');
  const first = await accounts.of(user);
  t.is(first.home, '/net/carol');
  t.deepEqual(linesOf(first).slice(0, 1), [OWN_LINE]);
  t.true(linesOf(first).includes('lab:x:52000:'));
  t.is((await linesWith('member2')).at(-1), 'course:x:52002:carol,member2');
  clear('hang-passwd-member1');
  t.is((await linesWith('member1')).at(-1), 'course:x:52002:member1,carol,member2');
  t.deepEqual(warnings, []);
});

test.serial('a timeout keeps the other answers, is logged, and does not affect the next job', async (t) => {
  const clock = new VirtualClock();
  const { accounts, warnings, set, clear } = directoryService(t, clock);
  const user = { ...CAROL, groups: [52_001] };
  set('hang-group-52001');
  const account = accounts.of(user);
  // This job needs only the answers that do not hang, so they have arrived when it starts.
  await accounts.of(CAROL);
  clock.pass(5000);
  t.deepEqual(linesOf(await account), [OWN_LINE, 'lab:x:52000:']);
  t.deepEqual(warnings, ['cannot look up 1 of 2 group entries: getent group 52001: no answer within 5 s']);
  clear('hang-group-52001');
  t.deepEqual(linesOf(await accounts.of(user)), [OWN_LINE, 'lab:x:52000:', 'staff2:x:52001:']);
});

test.serial('a user has her name as soon as the directory service is back, and keeps it during a fault', async (t) => {
  const clock = new VirtualClock();
  const { accounts, warnings, set, clear } = directoryService(t, clock);
  for (const status of ['1', '2']) {
    set('fail-passwd-52000', status);
    t.is((await accounts.of(CAROL)).home, undefined);
  }
  t.deepEqual(warnings, ['cannot look up 1 of 1 passwd entries: getent passwd 52000: exit status 1']);
  clear('fail-passwd-52000');
  t.is((await accounts.of(CAROL)).home, '/net/carol');
  set('fail-passwd-52000', '1');
  clock.pass(61_000);
  t.is((await accounts.of(CAROL)).home, '/net/carol');
  t.is(warnings.length, 2);
});
