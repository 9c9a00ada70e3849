// The operations on the demo's jobs, with the refusals that a real home gives.
import os from 'node:os';
import { PlumpError } from '../../../common/base/errors.ts';
import type { EndedJob } from '../../../common/model/history.ts';
import { findNode } from '../../../common/model/member/find-node.ts';
import type {
  JobPolicyRequest,
  JobView,
  MoveReport,
  QueueView,
  SweepReport,
  WhyView,
} from '../../../common/model/job/job.ts';
import { type DemoJob, HOME } from './demo-job.ts';
import type { DemoMember } from './demo-member.ts';
import type { DemoWorld } from './demo-world.ts';

export const DEMO_UID = 1000;
const { SIGSTOP, SIGCONT } = os.constants.signals;

export class DemoJobs {
  readonly #world: DemoWorld;
  readonly #wallAt: (ms: number) => number;

  /** @param wallAt converts a time of the simulator's clock into wall-clock time */
  constructor(world: DemoWorld, wallAt: (ms: number) => number) {
    this.#world = world;
    this.#wallAt = wallAt;
  }

  views(): JobView[] {
    return [...this.#world.jobs.values()].map((job) => {
      const isQueued = job.state === 'queued';
      return {
        pid: job.id,
        id: isQueued ? '' : `demo-${job.id}`,
        uid: DEMO_UID,
        state: job.isStopped && job.state === 'running' ? 'stopped' : job.state,
        host: isQueued ? '' : this.#world.member(job.host).name,
        atHome: !isQueued && job.host === HOME,
        moves: job.moves,
        tasks: 1,
        memoryBytes: isQueued ? 0 : job.memoryMB * 2 ** 20,
        cpuMs: Math.round(job.cpuMs),
        started: new Date(this.#wallAt(job.startedMs)).toISOString(),
        argv: job.spec.argv,
        ...(job.spec.label && { label: job.spec.label }),
        ...(!isQueued && { cpuPercent: this.#world.cpuPercent(job) }),
        ...(job.locked && { locked: true }),
      };
    });
  }

  /** The record of a job that has just ended. */
  recordOf({ id: pid, spec, hosts, queuedMs, startedMs, cpuMs, memoryMB, status = 0 }: DemoJob): EndedJob {
    const now = this.#world.clock.now();
    const [hasRun, ageMs] = [hosts.length > 0, Math.round(now - startedMs)];
    return {
      time: Math.round(this.#wallAt(now)),
      started: Math.round(this.#wallAt(startedMs)),
      job: hasRun ? `demo-${pid}` : '',
      pid,
      uid: DEMO_UID,
      hosts,
      queuedMs: hasRun ? Math.round(queuedMs) : ageMs,
      elapsedMs: hasRun ? ageMs : 0,
      cpuMs: Math.round(cpuMs),
      peakBytes: hasRun ? Math.round(memoryMB * 2 ** 20) : 0,
      status,
      cause: !hasRun ? 'unstarted' : status === 0 ? 'exit' : status > 128 ? 'signal' : 'lost',
      text: '',
      argv: spec.argv,
      label: spec.label,
    };
  }

  async list(): Promise<JobView[]> {
    return this.views();
  }

  async queue(): Promise<Pick<QueueView, 'length' | 'jobs'>> {
    const jobs = this.views().filter(({ state }) => state === 'queued');
    return { length: jobs.length, jobs };
  }

  async why(pid: number): Promise<WhyView> {
    const job = this.#find(pid);
    const members = this.#others(job).map((member) => ({ name: member.name, reasons: blockers(job, member) }));
    return { reasons: ownReasons(job), members };
  }

  async migrate(pid: number, to: string): Promise<MoveReport> {
    const job = this.#find(pid);
    const target = to === 'home' ? this.#world.home : to === 'best' ? this.#best(job) : this.named(to);
    const [reason] = [
      ...ownReasons(job),
      ...(job.state === 'moving' ? [`job ${pid} is already migrating`] : []),
      ...(target.handle === job.host ? [`it is on ${target.name} already`] : []),
      ...(target.on ? blockers(job, target) : [`${target.name} is dead`]),
    ];
    if (reason !== undefined) throw refused(reason);
    const report = await new Promise<MoveReport | undefined>((done) => this.#world.migrate(job, target, false, done));
    if (report === undefined) throw refused(`the migration of job ${pid} to ${target.name} was aborted`);
    return report;
  }

  async signal(pid: number, signal: number): Promise<void> {
    const job = this.#find(pid);
    if (signal === SIGSTOP || signal === SIGCONT) this.#world.setStopped(job, signal === SIGSTOP);
    else this.#world.end(job, 128 + signal);
  }

  async nice(pid: number, nice: number): Promise<void> {
    this.#find(pid).nice = nice;
  }

  async steer(pid: number, { locked }: JobPolicyRequest): Promise<void> {
    const job = this.#find(pid);
    job.locked = locked ?? job.locked;
    this.#world.updatePin(job);
  }

  /** Migrates the chosen jobs, for expel and bring. */
  async sweep(isChosen: (job: DemoJob) => boolean, to: 'home' | 'best'): Promise<SweepReport> {
    const jobs = [...this.#world.jobs.values()].filter((job) => job.host !== HOME && isChosen(job));
    const move = ({ id, spec }: DemoJob) =>
      this.migrate(id, to).then(
        () => [],
        ({ message }: Error) => [{ id: `demo-${id}`, command: spec.argv.join(' '), reason: message }],
      );
    const stayed = (await Promise.all(jobs.map(move))).flat();
    return { moved: jobs.length - stayed.length, stayed };
  }

  /** @throws PlumpError PLUMP_USAGE if no member has that name, number or address */
  named(name: string): DemoMember {
    const views = this.#world.all.map((member) => member.view(0));
    return this.#world.member(findNode(views, name).number - 1);
  }

  #others(job: DemoJob): DemoMember[] {
    return this.#world.all.filter(({ on, handle }) => on && handle !== job.host);
  }

  #best(job: DemoJob): DemoMember {
    const fitting = this.#others(job).filter((member) => blockers(job, member).length === 0);
    const [best] = fitting.toSorted((a, b) => a.crowd() - b.crowd());
    if (best === undefined) throw refused('no other member can take it');
    return best;
  }

  #find(pid: number): DemoJob {
    const job = this.#world.jobs.get(pid);
    if (job === undefined) throw refused(`there is no process ${pid}`);
    return job;
  }
}

function ownReasons({ state, locked }: DemoJob): string[] {
  return [
    ...(state === 'queued' ? ['it waits for a free CPU'] : []),
    ...(locked ? ['locked (--nomig, plumpos lock)'] : []),
  ];
}

function blockers(job: DemoJob, member: DemoMember): string[] {
  const isMasked = job.spec.isMask && member.handle !== HOME && job.spec.allowed?.has(member.handle) === false;
  return [
    ...(isMasked ? [`its mask keeps it from ${member.name}`] : []),
    ...member.blockers(job.memoryMB, job.cpuFlags),
  ];
}

function refused(reason: string): PlumpError {
  return new PlumpError('PLUMP_REFUSED', reason);
}
