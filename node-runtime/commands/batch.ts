// `plumpos batch` runs one command for each of many arguments, in the notation of GNU parallel.
import { CPU_LEVELS } from '../model/architecture.ts';
import { defineVerb } from '../base/verb.ts';

export const batchVerb = defineVerb({
  name: 'batch',
  group: 'Jobs',
  summary: 'run a command once for each argument, on all CPUs of the cluster',
  words: 'COMMAND… [::: ARGUMENT…] [:::: FILE…]',
  stopAtWord: true,
  details: `\
The arguments follow :::, or are the lines of the files after :::: or of stdin. Several lists give every combination,
and :::+ pairs a list with the one before it. In COMMAND, {} is the argument, {.} drops its extension, {/} is its base
name, {//} its directory, {/.} both, {2} the argument from the second list and {#} the job's number. Without any of
them the argument is appended. COMMAND may use shell syntax, but arguments always stay text. Each job's output is
printed whole when it ends. The exit status is 3 if some jobs failed and 1 if all did. docs/batch.md has more.`,
  examples: [
    'plumpos batch gzip ::: *.csv',
    "seq 1000 | plumpos batch --joblog sweep.log --resume './sim {} >out.{}'",
    'plumpos batch ./sim --rate {1} --seed {2} ::: 0.1 0.2 0.5 ::: $(seq 20)',
  ],
  options: {
    retries: { type: 'integer', min: 1, default: 1, help: 'try a failed or lost job up to N times in total' },
    joblog: { type: 'string', value: 'FILE', help: 'record each finished job in this file' },
    resume: { type: 'flag', help: 'skip the jobs that the job log lists' },
    'resume-failed': { type: 'flag', help: 'skip only the jobs that the job log lists as successful' },
    'keep-order': { type: 'flag', short: 'k', help: 'print the output in the order of the arguments' },
    null: { type: 'flag', short: '0', help: 'arguments in files and stdin end with NUL, as from find -print0' },
    jobs: {
      type: 'integer',
      short: 'j',
      min: 1,
      help: 'run at most N jobs at a time (default: as many as CPUs are free)',
    },
    'dry-run': { type: 'flag', help: 'print the commands instead of running them' },
    mem: { type: 'string', value: 'SIZE', help: 'reserve this much memory for each job, as in plumpos run' },
    only: { type: 'string', value: 'NODE,…', help: 'use only these members' },
    not: { type: 'string', value: 'NODE,…', help: 'exclude these members' },
    needs: {
      type: 'choice',
      value: CPU_LEVELS.join('|'),
      choices: CPU_LEVELS,
      help: 'the command is a 32-bit program for this CPU, so 32-bit members can take jobs too',
    },
  },
  // Option parsing would take the argument after `-j4` for the value of -j.
  rewrite: (args) => {
    const command = args.findIndex((arg, at) => !arg.startsWith('-') && !takesValue(args[at - 1]));
    return args.flatMap((arg, at) => (at < command && /^-j\d+$/.test(arg) ? ['-j', arg.slice(2)] : [arg]));
  },
  run: async ({ values, positionals, io }) => {
    const { batchCommand } = await import('./batch/batch-command.ts');
    return await batchCommand(values, positionals, io);
  },
});

function takesValue(arg = ''): boolean {
  return /^(-j|--(retries|joblog|jobs|mem|only|not|needs))$/.test(arg);
}
