// Tracks where a soak job may be, so that its loss can be attributed to a power cut.
import type { JobsSnapshot } from './jobs-on-head.ts';
import type { JobPlan } from './kinds.ts';

/** The soak test's view of one job, from its start to its verdict. */
export class LiveJob {
  readonly plan: JobPlan;
  pid: number | undefined;
  /** The job id that home assigned. */
  id = '';
  /** The last host that home reported. */
  host: string | undefined;
  state = 'new';
  ended = false;
  hasCheckpoint = false;
  /** Source and target of the migration in progress. */
  asked: readonly [string, string] | undefined;
  readonly killedHosts = new Set<string>();
  powerCuts = 0;
  /** The job's history, which is printed if it fails. */
  readonly story: string[] = [];

  constructor(plan: JobPlan) {
    this.plan = plan;
  }

  /** Updates this job from a snapshot. */
  update({ jobs, saved = [], pids, ended }: JobsSnapshot): void {
    this.pid = pids[this.plan.id] ?? this.pid;
    this.ended = ended.has(this.plan.id);
    this.hasCheckpoint ||= saved.includes(this.id);
    const view = jobs?.find(({ pid }) => pid === this.pid);
    if (view === undefined) return;
    if (view.host !== this.host) this.story.push(`on ${view.host}`);
    [this.id, this.state, this.host] = [view.id, view.state, view.state === 'queued' ? undefined : view.host];
  }

  /** Whether a migration can be requested now. */
  get ready(): boolean {
    return !this.ended && this.asked === undefined && this.state === 'running' && this.host !== undefined;
  }

  /** Whether the member may hold the job: it is the host, the host is unknown, or the job is in transit. */
  mayBeOn(member: string): boolean {
    if (this.host === undefined || this.host === member) return true;
    return ['starting', 'moving'].includes(this.state) || (this.asked?.includes(member) ?? false);
  }

  losesPower(member: string): void {
    if (!this.mayBeOn(member)) return;
    this.killedHosts.add(member);
    this.powerCuts++;
    this.story.push(`${member} lost its power`);
  }
}
