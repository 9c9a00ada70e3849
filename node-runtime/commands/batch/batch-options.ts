// The options of `plumpos batch`. Those that GNU parallel has keep its names.
import type { OptionTable, Values } from '../../cli/options.ts';
import { CPU_LEVELS } from '../../model/architecture.ts';

export const BATCH_OPTIONS = {
  'arg-file': { type: 'list', short: 'a', value: 'FILE', help: 'read a list of arguments from this file' },
  null: { type: 'flag', short: '0', help: 'arguments in files and stdin end with NUL, as from find -print0' },
  colsep: { type: 'string', short: 'C', value: 'REGEXP', help: 'split each line into the columns {1}, {2}, …' },
  csv: { type: 'flag', noEnvironment: true, help: 'read the lists as CSV; --colsep gives another separator' },
  header: { type: 'choice', choices: [':'], help: 'the first line of each list names its columns, for {NAME}' },
  trim: { type: 'choice', choices: ['n', 'l', 'r', 'lr', 'rl'], help: 'remove white space around the arguments' },
  link: { type: 'flag', help: 'pair the lists instead of combining them; shorter ones start again' },
  'max-args': { type: 'integer', short: 'n', value: 'N', min: 0, help: 'give each job N arguments' },
  'max-replace-args': {
    type: 'integer',
    short: 'N',
    value: 'N',
    min: 0,
    help: 'like -n, and repeat the word around {} for each argument',
  },
  multiple: { type: 'flag', short: 'X', help: 'like -N, with the arguments spread evenly over the CPUs' },
  replace: { type: 'string', short: 'I', value: 'TEXT', help: 'use TEXT in the place of {}' },
  quote: { type: 'flag', short: 'q', help: 'keep the words of COMMAND as they are, without shell syntax' },
  pipe: { type: 'flag', help: 'split stdin into blocks of lines, and give one to each job as its stdin' },
  block: { type: 'string', value: 'SIZE', help: 'the size of a block for --pipe (default: 1M)' },
  'keep-order': { type: 'flag', short: 'k', help: 'print the output in the order of the arguments' },
  tag: { type: 'flag', help: "start each line of output with the job's arguments and a tab" },
  'line-buffer': { type: 'flag', help: 'print whole lines while the jobs run' },
  ungroup: { type: 'flag', short: 'u', help: 'print all output while the jobs run, even parts of lines' },
  results: { type: 'string', value: 'DIR', help: "save each job's output in a directory of its own below DIR" },
  bar: { type: 'flag', help: 'show the progress even if stderr is not a terminal; also --eta and --progress' },
  jobs: {
    type: 'string',
    short: 'j',
    value: 'N|N%|+N|-N',
    help: 'run at most this many jobs at a time; 0 is the maximum (default: as many as CPUs are free)',
  },
  delay: { type: 'string', value: 'TIME', help: 'wait this long between the starts of two jobs' },
  timeout: { type: 'string', value: 'TIME', noEnvironment: true, help: 'end a job that has run this long' },
  halt: { type: 'string', value: 'WHEN,WHY', help: 'stop early, as with now,fail=1 or soon,fail=10%' },
  retries: { type: 'integer', min: 1, default: 1, help: 'try a failed or lost job up to N times in total' },
  joblog: { type: 'string', value: 'FILE', help: 'record each finished job in this file' },
  resume: { type: 'flag', help: 'skip the jobs that the job log lists' },
  'resume-failed': { type: 'flag', help: 'skip only the jobs that the job log lists as successful' },
  'dry-run': { type: 'flag', help: 'print the commands instead of running them' },
  mem: { type: 'string', value: 'SIZE', help: 'reserve this much memory for each job, as in plumpos run' },
  checkpoint: { type: 'string', value: 'TIME', help: 'save each job at this interval, as in plumpos run' },
  scratch: { type: 'flag', help: "give each job a TMPDIR in its host's memory, as in plumpos run" },
  only: { type: 'string', value: 'NODE,…', help: 'use only these members' },
  not: { type: 'string', value: 'NODE,…', help: 'exclude these members' },
  needs: {
    type: 'choice',
    value: CPU_LEVELS.join('|'),
    choices: CPU_LEVELS,
    help: 'the command is a 32-bit program for this CPU, so 32-bit members can take jobs too',
  },
} as const satisfies OptionTable;

export type BatchOptions = Values<typeof BATCH_OPTIONS>;
