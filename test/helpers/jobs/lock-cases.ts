// Plain processes and jobs count under each kind of lock, while owners die, a job moves and agents restart.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { startFuzz } from '../common/fuzz.ts';
import { killAgent } from '../lab/agents.ts';
import { untilAllCanMigrate } from '../lab/lab-fixtures.ts';
import { scriptFile, userShell } from '../lab/user-shell.ts';

const COUNTER = readFileSync(path.resolve(import.meta.dirname, '../../fixtures/homefs/counter.py'), 'utf8');
const MEMBERS = ['n1', 'n2', 'head'];
export const FILE_LOCKS = [
  'directory',
  'mapped-directory',
  'mapped-flock',
  'mapped-fcntl',
  'pid-file',
  'pid-link',
  'pid-name',
];

const STARTS = {
  plain: '',
  staying: 'plumpos run --now --home --nomig',
  fixed: 'plumpos run --now --nomig --on n2',
  moving: 'plumpos run --now --on n1',
};

/** The faults come in a seeded order, each `repeats` times. */
export function testCounters(lab, { kinds, repeats, isConfined = false }) {
  const jobs = isConfined ? 'confined jobs' : 'jobs';
  test.serial(`plain processes and ${jobs} lose no update under locks, and wait for no dead owner`, async (t) => {
    const { seed, random, below } = startFuzz();
    t.log(`PLUMPOS_SEED=${seed}`);
    const sh = userShell(lab, isConfined ? 'confined-counters' : 'counters');
    // A job that has a database open does not move. Only one process opens it in home's own kernel, because LMDB has a
    // race between two of those: the last user destroys the mutexes while the next one is opening them.
    const kindsOf = (worker) => (worker === 'moving' || worker === 'staying' ? FILE_LOCKS : kinds);
    const workers = Object.keys(STARTS);
    const totals = Object.fromEntries(kinds.map((kind) => [kind, 0]));
    const untilAllHaveCounted = async () => {
      await sh(`touch ${workers.map((worker) => `ping.${worker}`).join(' ')}`);
      await sh.until('cat *.err *.status 2>/dev/null | grep -v warning; ls | grep ^ping; echo counted', 'counted');
    };

    await sh(`${scriptFile('counter.py', COUNTER)}python3 counter.py create ${kinds.join(' ')}`);
    if (isConfined) await sh('plumpos confine .');
    t.teardown(() => sh.try('touch stop; plumpos confine --off'));
    for (const [worker, start] of Object.entries(STARTS))
      await sh(`(${start} python3 counter.py work ${worker} ${seed} ${kindsOf(worker).join(' ')} >${worker}.out &
        echo $! >${worker}.pid; wait $!; echo $? >${worker}.status) </dev/null >/dev/null 2>${worker}.err &`);
    await untilAllHaveCounted();

    const move = async () => {
      const pid = Number(await sh('cat moving.pid'));
      const { host } = JSON.parse(await sh('plumpos ps --json')).find((job) => job.pid === pid);
      const target = MEMBERS.filter((member) => member !== host)[below(2)];
      await sh.until(`plumpos migrate ${pid} ${target} 2>&1 >/dev/null && echo moved`, 'moved');
    };
    const dieWith = (kind) => async () => {
      const starts = [...MEMBERS.map((member) => `plumpos run --now --nomig --on ${member}`), ''];
      const start = starts[below(kind === 'database' ? 2 : 4)];
      t.is(await sh(`${start} python3 counter.py die ${kind} </dev/null; echo $?`), '137');
      totals[kind]++;
    };
    const restart = async () => {
      const member = MEMBERS[below(3)];
      await lab.on(member, 'sh', '-c', killAgent(member === 'head'));
      await sh.until('plumpos ps >/dev/null && echo up', 'up');
      await untilAllCanMigrate(lab);
    };
    const faults = Array.from({ length: repeats }, () => [move, move, move, restart, ...kinds.map(dieWith)]).flat();
    for (const { fault } of faults.map((each) => ({ fault: each, at: random() })).toSorted((a, b) => a.at - b.at)) {
      await fault();
      await untilAllHaveCounted();
    }

    await sh('touch stop');
    await sh.until('cat *.status | xargs', '0 0 0 0');
    for (const worker of workers) {
      const rounds = Number(await sh(`cat ${worker}.out`));
      for (const kind of kindsOf(worker)) totals[kind] += rounds;
    }
    const expected = kinds.map((kind) => `${kind} ${totals[kind]}`).join('\n');
    t.is(await sh(`python3 counter.py show ${kinds.join(' ')}`), expected);
  });
}
