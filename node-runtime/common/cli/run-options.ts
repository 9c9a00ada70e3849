// The options of `plumpos run`. The table of jobs/home/native/plumpos/command/options.c is generated from them.
import { CPU_LEVELS } from '../model/cpu/architecture.ts';
import type { OptionSpec } from './options.ts';

export interface RunOption extends OptionSpec {
  /** The function of option-values.h that checks the value. A flag has none. */
  readonly reader?: string;
  /** What an error says that the option takes. */
  readonly takes?: string;
}

const NODES = {
  type: 'string',
  value: 'NODE,…',
  reader: 'check_any',
  takes: 'one or more NODEs, as n1 or n1,n3',
} as const;
const COUNT = { type: 'integer', value: 'N', reader: 'read_count', takes: 'a whole number of 1 or more' } as const;

export const RUN_OPTIONS = {
  on: { ...NODES, help: 'start the job on one of these members, and keep it on them' },
  home: { type: 'flag', help: 'start the job here; it may be moved later' },
  best: {
    type: 'flag',
    help: 'wait for a free CPU, and start the job on the fastest member that has one (the default)',
  },
  now: { type: 'flag', help: 'do not wait for a free CPU; start the job where it is slowed down least' },
  only: { ...NODES, help: 'allow only these members, at the start and later' },
  not: { ...NODES, help: 'exclude these members, at the start and later' },
  mem: {
    type: 'string',
    value: 'SIZE',
    reader: 'read_size',
    takes: 'a size, as 512M or 2G',
    help: 'reserve this much memory; the job starts only where it is free, and is killed if it uses more',
  },
  cores: {
    type: 'string',
    value: 'N|all',
    reader: 'read_cores',
    takes: "a whole number from 1 to 4096, or 'all'",
    help: 'reserve this many CPUs on one member; the job then sees that number of CPUs',
  },
  cpu: { ...COUNT, help: 'limit the CPU time of the job to N CPUs (default: no limit)' },
  'cpu-baseline': {
    type: 'flag',
    help: 'promise that the job selects CPU instructions only through glibc, so it can move between unlike CPUs',
  },
  'same-cpu': {
    type: 'flag',
    help: 'use only members on which libm, OpenBLAS and NumPy select the same code as here, for equal results',
  },
  'own-hostname': {
    type: 'flag',
    help: 'give the job a host name of its own',
  },
  needs: {
    type: 'choice',
    value: CPU_LEVELS.join('|'),
    choices: CPU_LEVELS,
    reader: 'check_needs',
    takes: "'i586', 'i686' or 'sse2'",
    help: 'the oldest CPU that runs this 32-bit program; 32-bit members with such a CPU may then take the job',
  },
  nomig: { type: 'flag', help: 'never migrate the job' },
  tty: { type: 'flag', help: 'give the job a terminal even if none of its descriptors is one' },
  'no-tty': { type: 'flag', help: 'give the job pipes even if it would get a terminal' },
  detach: { type: 'flag', help: "print the job's PID and leave it running; 'plumpos wait PID' returns its status" },
  net: {
    type: 'string',
    value: 'host',
    reader: 'check_net',
    takes: "'host'",
    help: "use this PC's own network; the job then stays on this PC",
  },
  publish: {
    type: 'list',
    value: '[ADDR:]PORT',
    reader: 'check_publish',
    takes: 'a port, as 8080 or 192.168.1.5:8080',
    help: 'forward this local port to the job, wherever it runs',
  },
  forward: {
    type: 'list',
    value: 'PORT',
    reader: 'read_port',
    takes: 'a port, as 5432',
    help: 'let the job reach this port of 127.0.0.1 here, although its command does not name it or it is not yours',
  },
  'ssh-agent': { type: 'flag', help: 'let the job use your ssh-agent, wherever it runs' },
  scratch: {
    type: 'flag',
    help: "set TMPDIR to a private directory in the host's memory, which migrates with the job",
  },
  'lost-ttl': {
    type: 'string',
    value: 'TIME',
    reader: 'read_time',
    takes: 'a time, as 90s, 10m or 2h',
    help: 'how long to wait for an unreachable host, even if this PC itself is offline',
  },
  checkpoint: {
    type: 'string',
    value: 'TIME',
    reader: 'read_interval',
    takes: 'a time of 10s or more, as 90s, 10m or 2h',
    help: 'save the job at home at this interval, and resume it from there if its host is lost',
  },
  retries: { ...COUNT, help: 'start the job again up to N times if its host is lost' },
  cpujob: { type: 'flag', help: 'the job is CPU-bound: count it as at least one CPU, whatever it currently uses' },
  iojob: {
    type: 'flag',
    help: 'the job is I/O-bound: count a quarter of its CPU use, and do not move it because of load',
  },
  decay: {
    type: 'choice',
    value: 'no|slow|fast',
    choices: ['no', 'slow', 'fast'],
    reader: 'check_decay',
    takes: "'no', 'slow' or 'fast'",
    help: "how fast the job's recorded CPU use decays; with 'no', its busiest second counts",
  },
} as const satisfies Record<string, RunOption>;

/** The key of an option in a request to the agent. The deputy handles the terminal itself, so those have none. */
export function requestKeyOf(name: string): string | undefined {
  return name === 'tty' || name === 'no-tty' ? undefined : name.replaceAll('-', '');
}
