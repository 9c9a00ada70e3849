// Collects the state of this member, its jobs and its guests for the files in /run/hpc.
import { textOf } from '../../common/base/byte-text.ts';
import type { Clock } from '../../common/base/clock.ts';
import { VERSION } from '../../common/base/version.ts';
import type { HpcFacts, HpcGuest } from './core/hpc-files.ts';
import type { HpcJob } from './core/job-files.ts';
import { type Job, moveOf } from '../../jobs/job/core/job.ts';
import { NO_MASK } from '../../common/model/job/job-mask.ts';
import type { Guest } from '../../jobs/host/guest.ts';
import { UsageCache } from '../../jobs/host/resources/usage-cache.ts';
import type { SettingsFile } from '../../policy/settings/job-settings.ts';
import type { Jobs } from '../jobs/jobs.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { isLock, type Obstacle, textsOf } from '../../common/model/obstacles/obstacle.ts';
import { hasEnded, isSettled } from '../../jobs/job/core/job-state.ts';

export interface FactsDeps {
  jobs(): Jobs | undefined;
  /** The members. It returns the same array while none of them changes. */
  members(): readonly NodeView[];
  /** The members with their loads. */
  nodes(): readonly NodeView[];
  readonly settings: SettingsFile;
  speed(): number;
  readonly clock: Clock;
}

/** A cantmove check inspects all of a job's resources, so one runs every 5 s at most, and once a minute per job. */
const CHECK_INTERVAL_MS = 5000;
const JOB_CHECK_INTERVAL_MS = 60_000;
/** The interval at which guests are measured, and at which a home without jobs reads the loads of the members. */
const MEASURE_MS = 5000;
/** Only the oldest jobs and guests are shown, because each file takes a page of memory. */
const MAX_JOBS_SHOWN = 256;

/** Caches the facts that are expensive to collect. */
export class HpcFactsSource {
  readonly #deps: FactsDeps;
  /** By job: the cantmove reasons, the generation that they belong to, and when they were requested. */
  readonly #reasons = new Map<Job, { readonly of: string; readonly at: number; readonly found: readonly Obstacle[] }>();
  #checkedMs = Number.NEGATIVE_INFINITY;
  #guests: readonly HpcGuest[] = [];
  readonly #usage = new UsageCache<HpcGuest[]>();
  #nodes: { readonly atMs: number; readonly listed: unknown; readonly loaded: readonly NodeView[] } | undefined;
  #measuredMs = Number.NEGATIVE_INFINITY;

  constructor(deps: FactsDeps) {
    this.#deps = deps;
  }

  /** Returns the current facts, or undefined while this member is not in a cluster. */
  now(): HpcFacts | undefined {
    const { settings, speed } = this.#deps;
    const jobs = this.#deps.jobs();
    if (jobs === undefined) return undefined;
    const living = jobs.home.jobs().filter((job) => !hasEnded(job));
    const all = this.#currentNodes(living.length > 0 ? 0 : MEASURE_MS);
    const numbers = new Map(all.map(({ overlay, number, self }) => [overlay, self ? 0 : number]));
    const shown = living.slice(0, MAX_JOBS_SHOWN);
    const deputies = new Set(living.map(({ deputy }) => deputy.pid));
    this.#checkNextJob(jobs, shown);
    return {
      settings: settings.get(),
      speed: speed(),
      version: VERSION,
      nodes: all,
      jobs: shown.map((job) => this.#job(job, numbers)),
      processes: jobs.processes.listed().filter(({ pid }) => !deputies.has(pid)),
      guests: this.#guestsOf(jobs, all),
    };
  }

  #currentNodes(maxAgeMs: number): readonly NodeView[] {
    const { clock, nodes, members } = this.#deps;
    const [atMs, listed] = [clock.now(), members()];
    if (this.#nodes?.listed !== listed || atMs - this.#nodes.atMs >= maxAgeMs)
      this.#nodes = { atMs, listed, loaded: nodes() };
    return this.#nodes.loaded;
  }

  #job(job: Job, numbers: ReadonlyMap<string, number>): HpcJob {
    const { deputy, spec, host, moves, pinned, options } = job;
    const move = moveOf(job);
    return {
      pid: deputy.pid,
      uid: spec.user.uid,
      where: numbers.get(host) ?? 0,
      goingTo: move === undefined ? undefined : (numbers.get(move.to) ?? 0),
      moves,
      locked: pinned.some(isLock),
      mask: options.mask ?? NO_MASK,
      hints: options.hints ?? [],
      cantmove: textsOf([...pinned, ...(this.#reasons.get(job)?.found ?? [])]),
    };
  }

  #checkNextJob({ home }: Jobs, living: readonly Job[]): void {
    const now = this.#deps.clock.now();
    if (now - this.#checkedMs < CHECK_INTERVAL_MS) return;
    for (const job of this.#reasons.keys()) if (hasEnded(job)) this.#reasons.delete(job);
    const at = (job: Job) => {
      const known = this.#reasons.get(job);
      return known === undefined || known.of !== generationKey(job) ? Number.NEGATIVE_INFINITY : known.at;
    };
    const [job] = living.filter(isSettled).toSorted((a, b) => at(a) - at(b));
    if (job === undefined || now - at(job) < JOB_CHECK_INTERVAL_MS) return;
    this.#checkedMs = now;
    const store = (found: readonly Obstacle[]) => this.#reasons.set(job, { of: generationKey(job), at: now, found });
    store(this.#reasons.get(job)?.found ?? []);
    // If the host does not reply, a later check retries.
    home.held(job).then(store, () => {});
  }

  #guestsOf({ guests }: Jobs, all: readonly NodeView[]): readonly HpcGuest[] {
    const now = this.#deps.clock.now();
    if (now - this.#measuredMs < MEASURE_MS) return this.#guests;
    this.#measuredMs = now;
    const homes = new Map(all.filter(({ self }) => !self).map((node) => [node.overlay, node]));
    this.#guests = guests
      .all()
      .slice(0, MAX_JOBS_SHOWN)
      .flatMap((guest) => this.#usage.of(guest.cgroup, now, () => guestFacts(guest, homes.get(guest.ref.home))));
    return this.#guests;
  }
}

function generationKey({ id, generation }: Job): string {
  return `${id} ${generation}`;
}

function guestFacts({ cgroup, record }: Guest, home: NodeView | undefined): HpcGuest[] {
  if (home === undefined || record.state !== 'running' || record.spec === undefined) return [];
  const pid = Math.min(...cgroup.pids());
  if (!Number.isFinite(pid)) return [];
  const { memoryBytes, cpuMs } = cgroup;
  const { argv, user, pid: homePid } = record.spec;
  const command = textOf(argv.join(' ').slice(0, 256));
  return [{ pid, home: home.number, homeName: home.name, homePid, uid: user.uid, command, memoryBytes, cpuMs }];
}
