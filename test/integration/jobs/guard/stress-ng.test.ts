// stress-ng checks what the kernel does for a program, and must find the same under a strict guard as without one.
import { type FileHandle, open } from 'node:fs/promises';
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { NO_FMA4 } from '../../../helpers/jobs/guard-cases.ts';
import { GuardedJob } from '../../../helpers/jobs/guarded-job.ts';
import { nativePrograms } from '../../../helpers/system/member-programs.ts';
import { testTools } from '../../../helpers/common/test-tools.ts';

const STRESSORS: Readonly<Record<string, string>> = {
  signal: 'kill sigabrt sigchld sigfd sigfpe signal signest sigpending sigpipe sigq sigrt sigsegv sigsuspend sigtrap',
  pipe: 'fifo pipe pipeherd poll splice tee',
  timer: 'alarm clock hrtimers itimer nanosleep timer timerfd',
  fork: 'daemon fork vfork wait zombie',
  thread: 'exit-group futex mutex pthread sem',
};

const [programs, tools] = await Promise.all([nativePrograms(), testTools('stress')]);
const { file, args } = tools.command('stress-ng');
/**
 * The job's user may be unable to reach the cache. Because stress-ng runs through its loader, the guard does not see
 * that it imports ptrace, and treats it as an ordinary program.
 */
const command = [file, ...args].join(' ').replaceAll(tools.root, '/mnt');

/** The guard leaves a process at an exec, so each stress-ng first waits at a FIFO for its job file. */
async function startWaiting(names: readonly string[]): Promise<GuardedJob> {
  const script = `for name in ${names.join(' ')}; do
      mkfifo $name.job
      { ${command} --verify --metrics-brief --timeout 1 --job $name.job; echo "status $?"; } &>$name.log &
    done
    wait; grep '' *.log`;
  return await GuardedJob.start(script, { programs, setUp: `mount --bind ${tools.root} /mnt` });
}

interface Outcome {
  readonly output: string;
  /** How many stress-ng had a tracer when they got their job files. */
  readonly waiting: number;
  /** The names of the workers that were seen with a tracer. */
  readonly workers: ReadonlySet<string>;
}

async function stress(names: readonly string[], isGuarded: boolean): Promise<Outcome> {
  await using job = await startWaiting(names);
  const jobFiles = new Map<string, FileHandle>();
  for (const name of names) {
    await job.created(`${name}.job`);
    jobFiles.set(name, await open(`${job.directory}/${name}.job`, 'w'));
  }
  if (isGuarded) {
    job.adaptTo('haswell');
    await job.resume({ ...NO_FMA4, isStrict: true });
  }
  const waiting = job.traced.filter((name) => name.startsWith('ld-linux')).length;
  for (const [name, jobFile] of jobFiles) {
    await jobFile.writeFile(`${name} 1\n`);
    await jobFile.close();
  }
  const workers = new Set<string>();
  for (; job.pids.length > 0; await wait(50))
    for (const name of job.traced) if (name.startsWith('stress-ng-')) workers.add(name);
  return { output: await job.output(), waiting, workers };
}

/** Each stressor's exit status, complaints and last words, without PIDs and times. */
function verdicts(output: string): string[] {
  const lines = output.split('\n').filter((line) => /:status |: (?:fail|error|warn):|skip|run completed/.test(line));
  return lines.map((line) => line.replace(/\[\d+\] | in [\d.]+s.*/g, ''));
}

for (const [kind, list] of Object.entries(STRESSORS))
  test.serial(`stress-ng's ${kind} stressors give the same verdicts under a strict guard`, async (t) => {
    const names = list.split(' ');
    const [plain, guarded] = await Promise.all([stress(names, false), stress(names, true)]);
    t.is(guarded.waiting, names.length, 'every stress-ng is traced');
    t.true(guarded.workers.size > 0, 'their workers are traced');
    t.deepEqual(verdicts(guarded.output), verdicts(plain.output));
    t.is(plain.output.match(/ successful run completed/g)?.length, names.length, plain.output);
  });
