// Builds snapshots of the cluster. Whatever is slow or costly to ask for is refreshed less often, in the background.
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { withCpuTypes } from '../../common/model/cpu/cpu-types.ts';
import type { ClusterEvent } from '../../common/model/event.ts';
import type { HistorySample } from '../../common/model/history.ts';
import type { JobView } from '../../common/model/job/job.ts';
import type { ControlResult, MemberSettings } from '../../common/model/member/member-control.ts';
import { efficiencyOf } from './efficiency.ts';
import { jobRow, logEntries, memberRow } from './snapshot-rows.ts';
import type { WebCluster } from './web-cluster.ts';
import { type LogEntry, MAX_MEMBERS_WITH_TRENDS, type Refusals, type Snapshot } from './wire.ts';

const MAX_LOG_ENTRIES = 50;
const MAX_QUEUED_ROWS = 2000;
const QUEUE_INTERVAL_MS = 5000;
const TREND_MS = 300_000;
const TREND_INTERVAL_MS = 5000;
/** A head runs nft to check its firewall for every status. */
const STATUS_INTERVAL_MS = 20_000;
/** Reading the settings costs one request to each member, so large clusters are asked less often. */
const MIN_SETTINGS_INTERVAL_MS = 5000;
const SETTINGS_MS_PER_MEMBER = 200;

export class Snapshots {
  readonly #cluster: WebCluster;
  readonly #refusals: Refusals;
  /** When each background refresh last finished, or Infinity while it runs. */
  readonly #refreshed = new Map<string, number>();
  readonly #settings = new Map<string, MemberSettings>();
  #changes = 0;
  #othersQueued = 0;
  #status: Awaited<ReturnType<WebCluster['status']>> | undefined;
  #samples: readonly HistorySample[] = [];
  #trends = new Map<string, number[]>();
  #lastEvent: ClusterEvent | undefined;
  #log: readonly LogEntry[] = [];

  constructor(cluster: WebCluster, refusals: Refusals) {
    this.#cluster = cluster;
    this.#refusals = refusals;
  }

  /** @throws PlumpError if the agent does not answer */
  async take(): Promise<Snapshot> {
    const cluster = this.#cluster;
    this.#status ??= await cluster.status();
    const [nodes, { jobs, trouble }] = await Promise.all([cluster.nodes('missing'), this.#jobs(), this.#readEvents()]);
    this.#refreshAll(nodes.length);
    const { name, checks, unchecked = [] } = this.#status;
    const queued = jobs.filter(({ state }) => state === 'queued');
    const homeRole = nodes.find(({ self }) => self)?.role;
    const members = withCpuTypes(nodes)
      .toSorted((a, b) => Number(b.self) - Number(a.self) || a.name.localeCompare(b.name, 'en', { numeric: true }))
      .map((node) => memberRow(node, this.#settings.get(node.overlay), this.#trends.get(node.name) ?? [], homeRole));
    return {
      time: cluster.now(),
      home: name,
      user: cluster.user,
      isDemo: cluster.isDemo,
      refusals: this.#refusals,
      problems: [
        ...trouble,
        ...checks.filter(({ ok }) => !ok).map((check) => `${check.name}: ${check.text}`),
        ...unchecked.map((check) => `${check.name} was not checked: ${check.text}`),
      ],
      efficiency: efficiencyOf(nodes),
      members,
      jobs: [...jobs.filter(({ state }) => state !== 'queued'), ...queued.slice(0, MAX_QUEUED_ROWS)].map(jobRow),
      queued: queued.length,
      waitsFor: queued[0]?.waitsFor,
      othersQueued: this.#othersQueued,
      log: this.#log,
      runs: cluster.runs.list(),
      outputDirectory: cluster.runs.outputDirectory,
    };
  }

  /** Takes the settings that members reported after a change. `bring` changes one without reporting it. */
  noteChange(results: readonly ControlResult[]): void {
    this.#changes++;
    this.#noteSettings(results);
    this.#refreshed.delete('settings');
  }

  #noteSettings(results: readonly ControlResult[]): void {
    for (const { overlay, settings } of results) if (settings !== undefined) this.#settings.set(overlay, settings);
  }

  /** A member that is in no cluster refuses to list jobs, and the page then shows why. */
  async #jobs(): Promise<{ readonly jobs: readonly JobView[]; readonly trouble: readonly string[] }> {
    try {
      return { jobs: await this.#cluster.jobs.list(), trouble: [] };
    } catch (error) {
      if (error instanceof PlumpError && error.code === 'PLUMP_REFUSED')
        return { jobs: [], trouble: [messageOf(error)] };
      throw error;
    }
  }

  /** Reads the last known event again, because a restarted agent numbers its events from 1. */
  async #readEvents(): Promise<void> {
    const last = this.#lastEvent;
    const [first, ...rest] = last === undefined ? [] : await this.#cluster.events(last.seq - 1);
    const continues = first !== undefined && first.seq === last?.seq && first.time === last.time;
    const events = continues ? rest : await this.#cluster.events(0);
    this.#lastEvent = events.at(-1) ?? (continues ? last : undefined);
    this.#log = [...events.flatMap(logEntries).toReversed(), ...this.#log].slice(0, MAX_LOG_ENTRIES);
  }

  #refreshAll(members: number): void {
    const cluster = this.#cluster;
    this.#refresh('status', STATUS_INTERVAL_MS, async () => void (this.#status = await cluster.status()));
    this.#refresh('queue', QUEUE_INTERVAL_MS, async () => {
      const { length, jobs } = await cluster.jobs.queue();
      this.#othersQueued = length - jobs.length;
    });
    if (members > MAX_MEMBERS_WITH_TRENDS) this.#trends.clear();
    else this.#refresh('trends', TREND_INTERVAL_MS, () => this.#readTrends());
    this.#refresh('settings', Math.max(MIN_SETTINGS_INTERVAL_MS, SETTINGS_MS_PER_MEMBER * members), async () => {
      const changes = this.#changes;
      const results = await cluster.control({ on: 'all' });
      // The answers may be older than a change that the page made meanwhile.
      if (changes !== this.#changes) return;
      this.#settings.clear();
      this.#noteSettings(results);
    });
  }

  /** A failed refresh leaves the previous values. If the agent is gone, `take` reports that. */
  #refresh(name: string, intervalMs: number, read: () => Promise<void>): void {
    if (performance.now() - (this.#refreshed.get(name) ?? Number.NEGATIVE_INFINITY) < intervalMs) return;
    this.#refreshed.set(name, Number.POSITIVE_INFINITY);
    const finish = () => void this.#refreshed.set(name, performance.now());
    read().then(finish, finish);
  }

  async #readTrends(): Promise<void> {
    const to = this.#cluster.now();
    const kept = this.#samples.filter(({ time }) => time >= to - TREND_MS && time <= to);
    const after = kept.at(-1)?.time ?? to - TREND_MS;
    const added = await this.#cluster.history.samples({ from: after, to });
    this.#samples = [...kept, ...added.filter(({ time }) => time > after)];
    const byName = Map.groupBy(
      this.#samples.flatMap(({ members }) => members),
      ([name]) => name,
    );
    this.#trends = new Map([...byName].map(([name, rows]) => [name, rows.map(([, load]) => load)]));
  }
}
