// The most dangerous fault scenarios, which the full test tier runs.

import type { Disaster, Moment } from './play.ts';
import type { Fate, Machine } from './trial.ts';

/** Home soon gives up on a lost host. */
const USUAL = '--lost-ttl 20s';
/** Long enough for an agent to restart, however busy its PC is. */
const PATIENT = '--lost-ttl 20m';

function at(machine: Machine, operation: string, fate: Fate = 'whole'): Moment {
  return { when: { machine, operation }, fate };
}

/** One fault, injected into several migrations at different steps. */
export interface WorstCase extends Disaster {
  readonly title: string;
}

/** The worst pairs of a fault and a migration step, grouped by fault. `soak faults` runs every pair. */
export const WORST = {
  sourceLosesPower: {
    title: 'the source loses power before the dump, before the transfer or after the commit',
    blow: { kind: 'power', machine: 'n1' },
    options: USUAL,
    moments: [at('n1', 'host.dump', { lost: 'n1' }), at('n1', 'host.send', { lost: 'n1' }), at('n1', 'host.discard')],
  },
  targetLosesPower: {
    title: 'the target loses power before the transfer, after the restore or after the commit',
    blow: { kind: 'power', machine: 'n2' },
    options: USUAL,
    moments: [at('n2', 'host.receive'), at('n2', 'host.restore.done'), at('n2', 'host.go', { lost: 'n2' })],
  },
  homeAgentKilled: {
    title: "home's agent is killed before the dump, just before the commit or after it",
    blow: { kind: 'agent', machine: 'head' },
    options: PATIENT,
    moments: [at('head', 'home.dump'), at('head', 'home.restore.done'), at('head', 'home.discard')],
  },
  sourceAndTargetPartitioned: {
    title: 'source and target are partitioned before the dump, the transfer or the restore',
    blow: { kind: 'cut', of: ['n1', 'n2'], seconds: 20 },
    options: USUAL,
    moments: [at('n1', 'host.dump'), at('n1', 'host.send'), at('n2', 'host.restore')],
  },
  sourceAgentKilledInPrecopy: {
    title: "the source's agent is killed before, during or after a round of pre-copy",
    blow: { kind: 'agent', machine: 'n1' },
    options: PATIENT,
    locks: true,
    moments: [at('n1', 'host.precopy'), at('n2', 'host.receiveRound'), at('head', 'home.precopy.done')],
  },
  sourceIsolated: {
    title: 'the source is cut off before the dump or while both copies share its locks',
    blow: { kind: 'cut', of: ['n1'], seconds: 20 },
    options: PATIENT,
    locks: true,
    moments: [at('n1', 'host.dump'), at('head', 'home.restore.done')],
  },
} satisfies Record<string, WorstCase>;
