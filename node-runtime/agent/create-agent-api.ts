// Implements AgentApi on top of the running services.
import type { Speed } from '../policy/balance/speed.ts';
import type { Clock } from '../common/base/clock.ts';
import { PlumpError } from '../common/base/errors.ts';
import type { EventRing } from '../common/events/events.ts';
import type { History } from '../policy/history/history.ts';
import { type JobCounts, JobMetrics } from '../common/model/job/job-metrics.ts';
import { type NodeView, withoutPredecessors } from '../common/model/member/member.ts';
import type { Nics } from '../network/nic/nics.ts';
import type { ObservedNics } from '../network/nic/observed-nics.ts';
import type { SettingsFile } from '../policy/settings/job-settings.ts';
import { askMembers, controlMembers } from '../policy/settings/member-control.ts';
import { CachedChecks } from './cached-checks.ts';
import type { Cluster } from './cluster/cluster.ts';
import { serviceCounters } from './counters.ts';
import { headChecks } from './head-checks.ts';
import type { AgentApi } from './http/agent-api.ts';
import { JobsApi } from './jobs/jobs-api.ts';
import { phaseOf, type StatusDeps, statusOf } from './member-status.ts';
import type { NodeClock } from './cluster/node-clock.ts';
import { hasEnded } from '../jobs/job/core/job-state.ts';
import type { Jobs } from './jobs/jobs.ts';

/** The services behind the API. */
export interface AgentServices {
  readonly identity: StatusDeps['identity'];
  readonly nics: Nics | ObservedNics;
  readonly cluster: Cluster;
  /** A head has none, because its own system sets its clock. */
  readonly nodeClock: NodeClock | undefined;
  /** Only a head has one. */
  readonly history: History | undefined;
  readonly speed: Speed;
  readonly shares: AgentApi['shares'];
  readonly listedMounts: AgentApi['listedMounts'];
  readonly installed: AgentApi['installed'];
  readonly power: AgentApi['power'];
  readonly submissions?: AgentApi['submissions'];
  readonly settings: SettingsFile;
  readonly events: EventRing;
  readonly clock: Clock;
}

/** @param stop is aborted when the agent shuts down, which puts it in the phase `leaving` */
export function createAgentApi(services: AgentServices, stop: AbortSignal): AgentApi {
  const { identity, nics, cluster, nodeClock, speed, settings, events, clock } = services;
  const stopping = () => stop.aborted;
  const unaddressed = () => ('unaddressed' in nics ? nics.unaddressed() : []);
  const ofHead = new CachedChecks(
    clock,
    headChecks(() => cluster.session, unaddressed),
  );
  const moreChecks = () => [
    ...nics.checks(),
    ...ofHead.checks(),
    ...(nodeClock?.checks() ?? []),
    ...(identity.condition?.checks() ?? []),
  ];
  const unchecked = () => ofHead.unchecked();
  const statusDeps = { identity, nics, cluster, clock, stopping, moreChecks, unchecked, speed: () => speed.speed() };
  const jobMetrics = new JobMetrics();
  events.observe((event) => jobMetrics.observe(event));
  return {
    phase: () => phaseOf(statusDeps),
    status: () => statusOf(statusDeps),
    refreshChecks: async () => (identity.kind === 'head' ? ofHead.look() : undefined),
    nodes: () => viewsWithLoad(cluster, speed.speed()),
    askLoads: async (member) => cluster.session?.jobs?.loads.ask(cluster.views(), member),
    events,
    speed,
    jobs: new JobsApi({ jobs: () => cluster.session?.jobs, settings, members: () => cluster.views(), clock }),
    control: async (request) =>
      controlMembers(withoutPredecessors(cluster.views()), jobsOf(cluster).controlAt, request),
    async hardware(on, withReport) {
      const members = withoutPredecessors(cluster.views()).filter(({ kind }) => on !== 'all' || kind === 'node');
      const { hardwareAt } = jobsOf(cluster);
      return await askMembers(members, on, (overlay) => hardwareAt(overlay).hardware(withReport));
    },
    leave: () => cluster.leave(),
    join: (code) => cluster.join(code),
    setMap: (text) => cluster.setMap(text),
    setPeers: (addresses) => cluster.setPeers(addresses),
    setAddress: (nic, cidr, gateway) => nics.setAddress(nic, cidr, gateway),
    counters: () => serviceCounters(cluster, events),
    jobMetrics: () => jobMetrics.lines(jobCounts(cluster)),
    history: services.history,
    power: services.power,
    submissions: services.submissions,
    shares: services.shares,
    listedMounts: services.listedMounts,
    installed: services.installed,
  };
}

function jobsOf({ session }: Cluster): Jobs {
  if (session?.jobs === undefined)
    throw new PlumpError('PLUMP_REFUSED', 'this member cannot reach others because it is not in a cluster');
  return session.jobs;
}

function jobCounts({ session }: Cluster): JobCounts {
  const home = session?.jobs?.home;
  return {
    running: home?.jobs().filter((job) => !hasEnded(job)).length ?? 0,
    queued: home?.queued().length ?? 0,
  };
}

/** Returns the members with their known loads. */
function viewsWithLoad(cluster: Cluster, speed: number): NodeView[] {
  const views = withoutPredecessors(cluster.views());
  const loaded = cluster.session?.jobs?.loads.views(views) ?? views;
  return loaded.map((view) => (view.self ? { ...view, speed } : view));
}
