// A sweep on three members gives the result that the same commands give side by side on one PC.
import test from 'ava';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { HAS_REUSED } from '../../helpers/lab/reused-jobs.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';
import { type Habit, HABIT_PACKAGES, HABITS, SCRATCH_BY_PID } from './habits.ts';

const XARGS = 'seq 8 | xargs -P 4 -I {} sh -c "$(cat command)"';
/** With -j, the later commands are not queued, and can take over the jobs of the first. */
const BATCH = 'seq 8 | timeout 120 plumpos batch -j 4 --joblog joblog "$(cat command)"';
const MAX_SWEEPS = 3;

const lab = new LabUnderTest();
const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;

test.before(async () => {
  if (!CAN_RUN_NATIVE) return;
  const [programs] = await Promise.all([packedPrograms(HABIT_PACKAGES), upForJobs(lab, ['n1', 'n2'], '--native')]);
  await installPrograms(lab, programs);
});
test.after.always(() => lab[Symbol.asyncDispose]());

/** @throws if a job fails */
function resultOf(habit: Omit<Habit, 'name'>, directory: string, sweep: string): Promise<string> {
  const { job = '', before = '', command = './job {} >out.{}', result = 'cat out.*' } = habit;
  const files = scriptFile('job', job) + scriptFile('command', command);
  return userShell(lab, directory)(`set -e\n${files}${before}\n${sweep} >&2\n${result}`);
}

for (const [index, habit] of HABITS.entries())
  nativeTest(`a sweep equals xargs -P with ${habit.name}`, async (t) => {
    const plain = await resultOf(habit, `plain-${index}`, XARGS);
    t.not(plain, '');
    // A member that stalls for a moment gets none of eight short jobs. Each sweep must be right all the same.
    let members = '';
    for (let run = 0; members !== '3' && run < MAX_SWEEPS; run++) {
      const directory = `batch-${index}-${run}`;
      t.is(await resultOf(habit, directory, BATCH), plain);
      members = await userShell(lab, directory)('tail -n +2 joblog | cut -f 2 | sort -u | wc -l');
    }
    t.is(members, '3');
  });

nativeTest('the jobs of those sweeps have gone on with further commands', async (t) => {
  t.is(await userShell(lab, '.').until(HAS_REUSED, 'yes'), 'yes');
});

nativeTest('an array of a job file equals xargs -P with a file named by PID', async (t) => {
  const before = scriptFile('array', '#!/bin/bash\n#SBATCH -a 1-8 -o out.%a\n./job $SLURM_ARRAY_TASK_ID');
  const habit = { job: SCRATCH_BY_PID, before };
  t.is(await resultOf(habit, 'array', 'sbatch --wait array'), await resultOf(habit, 'plain-array', XARGS));
});

nativeTest('a sweep equals xargs -P with a WAL database that only its script names', async (t) => {
  const job = `#!/usr/bin/python3
import sqlite3, sys, time
db = sqlite3.connect('r.db', isolation_level=None)
db.execute('insert into r values(?)', sys.argv[1:]); time.sleep(1)`;
  const sql = 'python3 -m sqlite3 r.db';
  const before = `${sql} 'pragma journal_mode=wal'; ${sql} 'create table r(n)'`;
  const habit = { job, before, command: './job {}', result: `${sql} 'select n from r order by n'` };
  const sweep = 'seq 8 | plumpos batch --joblog joblog ./job';
  t.is(await resultOf(habit, 'wal', sweep), await resultOf(habit, 'plain-wal', XARGS));
  t.is(await userShell(lab, 'wal')('tail -n +2 joblog | cut -f 2 | sort -u | wc -l'), '1');
});
