// The table of faults that the tests inject at every step of a start or migration in a MoveRoom.
import os from 'node:os';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { bringHome } from '#runtime/agent/jobs/sweep.ts';
import { MoveRoom } from './move-room.ts';

/** The source and target of a migration, and whether the job holds a file lock. */
export interface MigrationCase {
  readonly from: string;
  readonly to: string;
  readonly locks: boolean;
  /** The target has an older CPU, which adds the `scan` step and a guard. */
  readonly isUnlike?: boolean;
}

/** A running job that is about to migrate. */
export interface Scene extends MigrationCase {
  readonly room: MoveRoom;
  readonly job: Job;
}

/** From home, between two hosts, and back home. A file lock adds the `unlock` and `lock` steps. */
export const MIGRATION_CASES: readonly MigrationCase[] = [
  { from: 'home', to: 'n1', locks: true },
  { from: 'n1', to: 'n2', locks: false },
  { from: 'n1', to: 'n2', locks: true },
  { from: 'n1', to: 'home', locks: true },
  { from: 'home', to: 'n2', locks: false, isUnlike: true },
];

/** Starts a job on the source and lets it run for 3 s. */
export async function sceneOf(migration: MigrationCase): Promise<Scene> {
  const room = new MoveRoom(migration);
  if (migration.isUnlike) Object.assign(room.member(migration.to), { cpuFlags: [], xsave: { mask: 0, bytes: 512 } });
  const job = await room.run(migration.from);
  await room.clock.passGently(3000);
  return { ...migration, room, job };
}

/** A failure or user action during a migration. */
export interface Fault {
  readonly name: string;
  strike(scene: Scene): void;
  /** The pattern of the deputy's message if the job is allowed to end; undefined if it must survive. */
  mayEnd?(scene: Scene): RegExp | undefined;
  /** Selects the migrations to which the fault does not apply. */
  readonly not?: (migration: MigrationCase) => boolean;
  /** If set, the job must end with this status. */
  readonly status?: number;
}

type Role = (migration: MigrationCase) => string;

const home: Role = () => 'home';
const source: Role = ({ from }) => from;
const target: Role = ({ to }) => to;
const SECOND = 1000;
const ANY_REASON = () => /^/;
/** The messages that are acceptable for a program that exited by itself. */
const BY_ITSELF = () => /^$|status was lost/;

function cut(a: [string, Role], b: [string, Role], time: string, ms: number, mayEnd?: Fault['mayEnd']): Fault {
  return {
    name: `link from ${a[0]} to ${b[0]} cut for ${time}`,
    strike(scene) {
      const { room } = scene;
      const ends = [a[1](scene), b[1](scene)] as const;
      room.cut(...ends);
      room.clock.after(ms, () => room.cut(...ends, false));
    },
    // Skip cases in which the source or target is home. Other entries of the table cover them.
    not: (migration) => b[1](migration) === 'home' || (a[1](migration) === 'home' && a[0] !== 'home'),
    ...(mayEnd ? { mayEnd } : {}),
  };
}

/** The job may be lost only if this member was its last host, and the message must name that member. */
const ifHeldBy = (member: Role) => (scene: Scene) =>
  scene.room.hostName(scene.job) === member(scene) ? new RegExp(`host ${member(scene)} `) : undefined;
const atHome = (member: Role) => (migration: MigrationCase) => member(migration) === 'home';

const MESSAGES: readonly Fault[] = (
  [
    ['lost', 'lost'],
    ['answer lost', 'delivered but its answer is lost'],
    ['late', 'half a minute late'],
    ['sent twice', 'sent twice'],
  ] as const
).map(([what, name]) => ({ name: `the message is ${name}`, strike: ({ room }) => void (room.nextMessage = what) }));

const MINUTES = 300 * SECOND;
const CUTS: readonly Fault[] = [
  ...(
    [
      ['source', source],
      ['target', target],
    ] as const
  ).flatMap((end) => [
    cut(['home', home], [...end], '5 s', 5 * SECOND),
    cut(['home', home], [...end], 'a minute', 60 * SECOND),
    cut(['home', home], [...end], '5 minutes', MINUTES, ifHeldBy(end[1])),
  ]),
  cut(['source', source], ['target', target], '5 s', 5 * SECOND),
  cut(['source', source], ['target', target], '5 minutes', MINUTES),
];

const POWER: readonly Fault[] = (
  [
    ['source', source],
    ['target', target],
  ] as const
).flatMap(([name, role]) => [
  {
    name: `${name}'s power cord pulled`,
    strike: (scene) => scene.room.powerOff(role(scene)),
    mayEnd: ifHeldBy(role),
    not: atHome(role),
  },
  {
    name: `${name} rebooted`,
    strike(scene) {
      scene.room.powerOff(role(scene));
      scene.room.clock.after(20 * SECOND, () => scene.room.powerOn(role(scene)));
    },
    mayEnd: ifHeldBy(role),
    not: atHome(role),
  },
]);

const AGENTS: readonly Fault[] = [
  { name: "home's agent killed", strike: ({ room }) => room.killAgent('home') },
  { name: "source's agent killed", strike: ({ room, from }) => room.killAgent(from), not: atHome(source) },
  { name: "target's agent killed", strike: ({ room, to }) => room.killAgent(to), not: atHome(target) },
  {
    name: "source's and target's agents killed",
    strike: ({ room, from, to }) => [from, to].forEach((name) => room.killAgent(name)),
  },
  {
    name: 'every agent killed',
    strike: ({ room, from, to }) => new Set(['home', from, to]).forEach((name) => room.killAgent(name)),
  },
];

const HOMES: readonly Fault[] = [
  { name: 'home rebooted', strike: ({ room }) => room.rebootHome(), mayEnd: ANY_REASON },
  {
    name: "home's power cord pulled",
    strike: ({ room }) => room.rebootHome({ forGood: true }),
    mayEnd: ANY_REASON,
  },
  {
    name: 'home rebooted and not reached by the others for 5 minutes',
    strike({ room }) {
      room.rebootHome();
      for (const on of [true, false])
        room.clock.after(on ? 0 : MINUTES, () => ['n1', 'n2'].forEach((name) => room.cut('home', name, on)));
    },
    mayEnd: ANY_REASON,
  },
  {
    name: 'the disk of home full for a while',
    strike: ({ room }) => {
      room.diskFull = true;
      room.clock.after(10 * SECOND, () => void (room.diskFull = false));
    },
  },
];

const PEOPLE: readonly Fault[] = [
  {
    name: 'the deputy killed',
    strike({ room, job }) {
      room.deputies.kill(job);
      room.lookAtDeputies();
    },
    mayEnd: ANY_REASON,
  },
  { name: 'the program ends by itself', strike: ({ room, job }) => room.finish(job), mayEnd: BY_ITSELF },
  { name: 'source expels its guests', strike: ({ room, from }) => void room.expel(from), not: atHome(source) },
  { name: 'target expels its guests', strike: ({ room, to }) => void room.expel(to), not: atHome(target) },
  { name: 'its home brings all jobs home', strike: ({ room }) => void bringHome(room.home) },
  { name: 'source leaves', strike: ({ room, from }) => void room.leave(from), not: atHome(source) },
  { name: 'target leaves', strike: ({ room, to }) => void room.leave(to), not: atHome(target) },
  { name: 'home leaves', strike: ({ room }) => void room.leave('home'), mayEnd: () => /^its home left the cluster$/ },
];

const { SIGHUP, SIGUSR1, SIGKILL, SIGSTOP, SIGCONT } = os.constants.signals;
const SIGNALS: readonly Fault[] = [
  { name: 'a signal is sent', strike: ({ room, job }) => room.signals.send(job, SIGUSR1) },
  { name: 'SIGCONT is sent', strike: ({ room, job }) => room.signals.send(job, SIGCONT) },
  {
    name: 'SIGSTOP, SIGCONT and SIGHUP are sent',
    strike: ({ room, job }) => room.signals.send(job, SIGSTOP, SIGCONT, SIGHUP),
  },
  {
    name: "a signal is sent and home's agent killed",
    strike({ room, job }) {
      room.signals.send(job, SIGUSR1);
      room.clock.after(20, () => room.killAgent('home'));
    },
  },
  {
    name: 'a signal is sent, and the target cannot be reached for 5 s',
    strike(scene) {
      scene.room.signals.send(scene.job, SIGUSR1);
      cut(['home', home], ['target', target], '', 5 * SECOND).strike(scene);
    },
    not: atHome(target),
  },
  {
    name: 'SIGKILL is sent',
    strike: ({ room, job }) => room.signals.send(job, SIGKILL),
    mayEnd: ANY_REASON,
    status: 128 + SIGKILL,
  },
];

/** The faults that are not aimed at a job. */
export const MACHINE_FAULTS: readonly Fault[] = [...MESSAGES, ...CUTS, ...POWER, ...AGENTS, ...HOMES];

export const FAULTS: readonly Fault[] = [...MACHINE_FAULTS, ...PEOPLE, ...SIGNALS];
