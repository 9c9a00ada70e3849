// The table of fault cases: each phase of a migration combined with each fault, and the outcome it allows.
import {
  type Blow,
  type Fate,
  type Machine,
  MACHINES,
  type Place,
  type Trial,
} from '../../helpers/jobs/faulty-move/trial.ts';
import { seededRandom } from '#runtime/common/base/seeded-random.ts';

/** A trial with its name, `PHASE: FAULT`. Users select cases by name, so the names must not change. */
export interface Case extends Trial {
  readonly name: string;
}

/** The requests of a migration from n1 to n2, in order, with their receivers. The commit point follows `restore`. */
const STEPS: readonly (readonly [string, Machine])[] = [
  ['reserve', 'n2'],
  ['prepare', 'n2'],
  ['link', 'n1'],
  ['receiveShim', 'n2'],
  ['precopy', 'n1'],
  ['receiveRound', 'n2'],
  ['quiet', 'n1'],
  ['dump', 'n1'],
  ['receiveMemory', 'n2'],
  ['send', 'n1'],
  ['receive', 'n2'],
  ['restore', 'n2'],
  ['go', 'n2'],
  ['discard', 'n1'],
];
const PRECOPY_STEPS = ['precopy', 'receiveRound'];
const AFTER_COMMIT = ['discard', 'go'];
/** The requests of an abort: the target discards its copy and the source resumes. */
const ABORT: readonly (readonly [string, Machine])[] = [
  ['discard', 'n2'],
  ['resume', 'n1'],
];
const ABORT_POINT: Place = { machine: 'n2', operation: 'host.restore.done' };
/** Fault points in home's agent on either side of its journal writes. */
const AT_HOME = ['home.reserve', 'home.restore.done', 'home.discard', 'home.go', 'home.go.done'];
const PAIRS = [
  ['n1', 'n2'],
  ['head', 'n1'],
  ['head', 'n2'],
] as const;

const CUT_SECONDS = 20;
const FULL_SECONDS = 30;
/** Longer than any cut in this table. */
const LONG_LOST_TTL = '--lost-ttl 20m';
const SHORT_LOST_TTL = '--lost-ttl 30s';

/** Returns all cases in a fixed order. */
export function allCases(): readonly Case[] {
  return [
    ...STEPS.flatMap(([step, machine]) => atStep(step, machine)),
    ...ABORT.flatMap(([step, machine]) => atStep(step, machine, ABORT_POINT)),
    ...PAIRS.map((pair) => makeCase({ machine: 'n1', operation: 'host.cantmove' }, cut(pair))),
    // The source is cut off while both copies share the lock.
    makeCase({ machine: 'head', operation: 'home.restore.done' }, cut(['n1'])),
    ...AT_HOME.flatMap((operation) => {
      const when: Place = { machine: 'head', operation };
      return [makeCase(when, agent('head')), makeCase(when, power('head'))];
    }),
    ...criu(),
    ...full(),
    ...away(),
  ];
}

/** Whether a native lab can run the case. Its kernel may lack soft-dirty bits, and its memory is this machine's. */
export function runsNatively({ when, blow }: Trial): boolean {
  if (blow.kind === 'full' && blow.store === 'memory') return false;
  return typeof when === 'string' || !PRECOPY_STEPS.includes(when.operation.split('.')[1] ?? '');
}

/** Shuffles deterministically by the seed, so that any prefix is a random sample. */
export function shuffled<T extends object>(all: readonly T[], seed: number): readonly T[] {
  const random = seededRandom(seed);
  const keys = new Map(all.map((item) => [item, random()]));
  return all.toSorted((a, b) => (keys.get(a) ?? 0) - (keys.get(b) ?? 0));
}

/** Returns the cases of one request: each fault before the host executes it, and again before the host answers. */
function atStep(step: string, machine: Machine, fails?: Place): Case[] {
  return ['', '.done'].flatMap((moment) => {
    const when: Place = { machine, operation: `host.${step}${moment}` };
    const relays = moment === '' ? MACHINES.map(relay) : [];
    const faults = [...MACHINES.map(agent), ...MACHINES.map(power), ...PAIRS.map((pair) => cut(pair)), ...relays];
    return faults.map((fault) => makeCase(when, fault, fails === undefined ? {} : { fails }));
  });
}

function criu(): Case[] {
  const at = (machine: Machine, operation: string, after: number) =>
    makeCase({ machine, operation }, { kind: 'criu', machine, after });
  return [
    ...[0, 0.3].map((after) => at('n1', 'host.precopy', after)),
    ...[0, 0.3, 1].map((after) => at('n1', 'host.dump', after)),
    ...[0, 0.5, 2].map((after) => at('n2', 'host.restore', after)),
  ];
}

function full(): Case[] {
  const of = (store: 'run' | 'images' | 'memory', seconds = FULL_SECONDS): Blow => {
    return { kind: 'full', machine: 'n2', store, seconds };
  };
  const at = (operation: string, store: 'run' | 'images') => makeCase({ machine: 'n2', operation }, of(store));
  return [
    makeCase('before', of('memory', 0), { stays: true }),
    makeCase('before', of('run', 0)),
    at('host.receive', 'run'),
    at('host.restore', 'run'),
    at('host.restore', 'images'),
    at('host.go', 'run'),
  ];
}

/** Returns the cases for a job that runs on n1 without migrating, and a reboot of home during a restore. */
function away(): Case[] {
  const n1 = (seconds: number) => cut(['n1'], seconds);
  return [
    makeCase('away', n1(5)),
    makeCase('away', n1(300)),
    makeCase('away', cut(['head', 'n1'], 300)),
    makeCase('away', n1(90), { options: SHORT_LOST_TTL, fate: { lost: 'n1' } }),
    makeCase('away', power('n1'), { fate: { lost: 'n1' } }),
    makeCase('away', power('head')),
    makeCase('away', { kind: 'reboot', machine: 'head' }),
    makeCase({ machine: 'n2', operation: 'host.restore' }, { kind: 'reboot', machine: 'head' }),
    ...(['head', 'n1'] as const).flatMap((machine) => [
      makeCase('away', agent(machine)),
      makeCase('away', relay(machine)),
    ]),
  ];
}

function makeCase(when: Trial['when'], fault: Blow, overrides: Partial<Trial> = {}): Case {
  const trial: Trial = {
    when,
    blow: fault,
    fate: fateOf(when, fault, overrides.fails !== undefined),
    locks: true,
    ...(fault.kind === 'cut' ? { options: LONG_LOST_TTL } : {}),
    ...overrides,
  };
  return { ...trial, name: `${phaseText(trial)}: ${faultText(fault)}` };
}

/** Returns the allowed outcome: a job may be lost only with the machine that owns it, its home or its dumping CRIU. */
function fateOf(when: Trial['when'], fault: Blow, aborted: boolean): Fate {
  if (fault.kind === 'reboot') return 'ends with home';
  // The source's CRIU may be killed while it has changed a task.
  if (fault.kind === 'criu' && fault.machine === 'n1') return { mayBeLost: 'n1' };
  if (fault.kind !== 'power') return 'whole';
  if (fault.machine === 'head') return 'ends with home';
  const step = typeof when === 'object' ? when.operation.split('.')[1] : undefined;
  const owner = !aborted && step !== undefined && AFTER_COMMIT.includes(step) ? 'n2' : 'n1';
  return fault.machine === owner ? { mayBeLost: owner } : 'whole';
}

function phaseText({ when, fails }: Trial): string {
  const phase = typeof when === 'object' ? when.operation : when;
  return fails === undefined ? phase : `abort ${phase}`;
}

function faultText(fault: Blow): string {
  if (fault.kind === 'cut') return `cut ${fault.of.join('-')} ${fault.seconds} s`;
  if (fault.kind === 'criu') return `criu ${fault.machine} ${fault.after} s`;
  return fault.kind === 'full' ? `full ${fault.store} ${fault.machine}` : `${fault.kind} ${fault.machine}`;
}

function agent(machine: Machine): Blow {
  return { kind: 'agent', machine };
}

function power(machine: Machine): Blow {
  return { kind: 'power', machine };
}

function relay(machine: Machine): Blow {
  return { kind: 'relay', machine };
}

function cut(of: readonly [Machine, Machine?], seconds = CUT_SECONDS): Blow {
  return { kind: 'cut', of, seconds };
}
