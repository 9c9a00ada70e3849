import test from 'ava';
import { indexesText, parseArray } from '#runtime/tools/commands/slurm/array-indexes.ts';
import { parseDependency } from '#runtime/tools/commands/slurm/dependency.ts';
import { getopt } from '#runtime/tools/commands/slurm/getopt.ts';
import { readNeeds } from '#runtime/tools/commands/slurm/job-needs.ts';
import { exportedVariables } from '#runtime/tools/commands/slurm/job-variables.ts';
import { mergeOptions, SBATCH_OPTIONS } from '#runtime/tools/commands/slurm/sbatch-options.ts';
import { fileName } from '#runtime/tools/commands/slurm/file-pattern.ts';
import { spanText } from '#runtime/tools/commands/slurm/task-lines.ts';
import type { Task } from '#runtime/tools/commands/slurm/tasks.ts';

test('options may be abbreviated, attached and grouped, and end at the script', (t) => {
  const args = [
    '-QWJname',
    '--depend=afterok:1',
    '--cpus-per-t',
    '2',
    '--exclusive',
    '-o',
    '-x.out',
    'job.sh',
    '-c',
    '9',
  ];
  t.deepEqual(getopt(SBATCH_OPTIONS, args, true), {
    given: {
      quiet: '',
      wait: '',
      'job-name': 'name',
      dependency: 'afterok:1',
      'cpus-per-task': '2',
      exclusive: '',
      output: '-x.out',
    },
    words: ['job.sh', '-c', '9'],
  });
  t.throws(() => getopt(SBATCH_OPTIONS, ['--mail=x']), {
    message: /ambiguous; possibilities: --mail-type --mail-user/,
  });
  t.throws(() => getopt(SBATCH_OPTIONS, ['--start=now']), { message: /unrecognized option '--start'/ });
  t.throws(() => getopt(SBATCH_OPTIONS, ['-J']), { message: /requires an argument/ });
});

test('the command line overrides the environment, which overrides the directives before the first command', (t) => {
  const script = `#!/bin/sh
#SBATCH -J 'a "b"' --mem=1G\t-t 5 # -c 9
##SBATCH -c 8

#SBATCH -o $HOME/a\\ b.out --requeue
true
#SBATCH -c 7`;
  const env = { SBATCH_TIMELIMIT: '10', SBATCH_NO_REQUEUE: '1', SBATCH_WAIT: 'no', SBATCH_JOB_NAME: '' };
  t.deepEqual(mergeOptions(script, env, { 'mem-per-cpu': '2G' }), {
    'job-name': 'a "b"',
    output: '$HOME/a b.out',
    time: '10',
    'no-requeue': '',
    'mem-per-cpu': '2G',
  });
});

test('a wrong directive is an error that names its line', (t) => {
  for (const [line, message] of [
    ['--time = 5', /line 2 of the script: Invalid directive found in batch script: 5/],
    ['\u2013c 4', /line 2 .*Invalid directive/],
    ['-J "open', /line 2 .*a quote is not closed/],
  ] as const)
    t.throws(() => mergeOptions(`#!/bin/sh\n#SBATCH ${line}\n`, {}, {}), { message });
});

test("time limits have Slurm's six forms, and are rounded up to minutes", (t) => {
  const forms = { '90': 90, '1:30': 2, '1:30:00': 90, '2-12': 3600, '1-0:30': 1470, '1-1:1:1': 1502, '0': undefined };
  for (const [time, minutes] of Object.entries(forms)) t.is(readNeeds({ time }).minutes, minutes, time);
  for (const time of ['1h', '1.5', '', '1:2:3:4']) t.throws(() => readNeeds({ time }), { message: /Invalid --time/ });
});

test('CPUs and memory add up over the tasks of one PC', (t) => {
  t.like(readNeeds({ ntasks: '2', 'cpus-per-task': '3', 'mem-per-cpu': '1gb', nodes: '1-4' }), {
    cpus: 6,
    memoryMB: 6144,
  });
  t.like(readNeeds({ mem: '1500K', gres: 'none', gpus: '0' }), { cpus: 1, memoryMB: 2 });
  t.is(readNeeds({ mem: '0' }).memoryMB, undefined);
  t.throws(() => readNeeds({ ntasks: '4', 'ntasks-per-node': '2' }), { message: /several nodes/ });
  t.throws(() => readNeeds({ nodelist: 'n[1-2]' }), { message: /several nodes/ });
  t.throws(() => readNeeds({ mem: '1.5G' }), { message: /Invalid --mem/ });
  t.throws(() => readNeeds({ 'cpus-per-task': '' }), { message: /Invalid numeric value/ });
});

test('an array has ranges, steps and a maximum, and is printed with its ranges', (t) => {
  const { indexes, maxRunning } = parseArray('7,0-2,2,10-20:5%3');
  t.is(indexesText(indexes, maxRunning), '0-2,7,10,15,20%3');
  for (const text of ['', '5-1', '1-3:0', '1-x', '1,', '0-100000', '4000001'])
    t.throws(() => parseArray(text), { message: /Invalid job array specification/ }, text);
});

test('a dependency has several types and ids, of which all or any must hold', (t) => {
  const shown = (text: string) =>
    parseDependency(text)?.conditions.map(({ type, id, index }) => [type, id, index].join());
  t.deepEqual(shown('afterok:1:2_3,4,afterany:5'), ['afterok,1,', 'afterok,2,3', 'afterok,4,', 'afterany,5,']);
  t.deepEqual(
    [shown('7'), shown(''), parseDependency('afterok:1?afterok:2')?.isAny],
    [['afterany,7,'], undefined, true],
  );
  for (const text of ['afterok', 'afterok:', 'aftercorr:1', 'afterok:1,afterok:2?afterok:3'])
    t.throws(() => parseDependency(text), { message: /Job dependency problem/ }, text);
});

test('--export selects variables, and always keeps those that restrict the members', (t) => {
  const env = { HOME: '/h', PATH: '/mine', A: 'a', B: 'b', PLUMPOS_NOT: 'n3' };
  t.deepEqual(exportedVariables(env, 'ALL,A=new,C="x,y"'), { ...env, A: 'new', C: 'x,y' });
  t.deepEqual(exportedVariables(env, 'B'), {
    HOME: '/h',
    PATH: '/usr/local/bin:/usr/bin:/bin',
    B: 'b',
    PLUMPOS_NOT: 'n3',
  });
  t.deepEqual(exportedVariables(env, 'NIL'), { PLUMPOS_NOT: 'n3' });
});

test("file names and spans of time have Slurm's forms", (t) => {
  const task = { id: 14, number: 12, arrayIndex: 3, definition: { name: '%j', user: 'alice' } } as Task;
  t.is(fileName('%x-%A_%3a.%j-%u%%%q', task), '%j-12_003.14-alice%%q');
  t.is(fileName('\\%j', task), '%j');
  t.deepEqual(
    [5, 600, 3661, 90_061].map((seconds) => spanText(seconds, true)),
    ['0:05', '10:00', '1:01:01', '1-01:01:01'],
  );
  t.is(spanText(5), '00:00:05');
});
