import { mkdirSync, writeSync } from 'node:fs';
import path from 'node:path';
import { isatty } from 'node:tty';
import { type Clock, systemClock } from './base/clock.ts';
import { messageOf } from './base/errors.ts';
import { type Fields, type Log, makeLog } from './base/log.ts';
import { parseOptions } from './base/options.ts';
import type { AgentApi } from './agent/http/agent-api.ts';
import { startHttp } from './agent/http/server.ts';
import { LEAVE_TIMES } from './model/leave-times.ts';
import { type NodeView, withoutPredecessors } from './model/member.ts';
import { moveLines } from './model/moves.ts';
import type { NodeConfig } from './model/node-config.ts';
import { PATHS } from './model/paths.ts';
import { lanPorts } from './model/ports.ts';
import { Cluster } from './agent/cluster.ts';
import { serviceCounters } from './agent/counters.ts';
import { testMigrationOnJoin } from './agent/migration-test.ts';
import { openMigrationSupport } from './agent/open-migration-support.ts';
import { EventRing } from './events/events.ts';
import { startHpc } from './hpc/start-hpc.ts';
import { SettingsFile } from './settings/job-settings.ts';
import { JobsApi } from './agent/jobs-api.ts';
import { jobStarter } from './agent/jobs.ts';
import { phaseOf, statusOf } from './agent/member-status.ts';
import { followHeads } from './agent/follow-heads.ts';
import { LogCut } from './agent/log-cut.ts';
import type { NodeClock } from './agent/node-clock.ts';
import { Nics, type NicsDeps } from './nic/nics.ts';
import { ObservedNics } from './nic/observed-nics.ts';
import { OwnFirewall } from './overlay/own-firewall.ts';
import { PhaseWatch } from './agent/phase-watch.ts';
import { Screen, screenText } from './agent/screen.ts';
import { machineSpeed } from './balance/speed.ts';
import { machineFacts } from './linux/machine-facts.ts';
import { readNodeConfig } from './linux/node-config-file.ts';
import { peerUid } from './linux/peer-credentials.ts';
import { runCommand } from './linux/run-command.ts';

/** How the agent is started: a node's without options, a head's with --head. */
const OPTIONS = {
  head: { type: 'flag', help: 'run as a head: do not configure the network interfaces' },
  state: { type: 'string', help: 'directory for persistent state', value: 'DIR' },
} as const;

/** The daemon of a member, as a table of contents. Runs until `stop` aborts, then leaves the cluster in order. */
async function runAgent(argv: readonly string[], stop: AbortSignal): Promise<void> {
  const { values } = parseOptions(OPTIONS, argv, { env: {}, config: {} });
  const kind = values.head ? 'head' : 'node';
  const stateFolder = values.state ?? (values.head ? PATHS.headState : PATHS.run);
  mkdirSync(PATHS.run, { recursive: true });
  mkdirSync(stateFolder, { recursive: true, mode: 0o700 });

  const clock = systemClock();
  const config = readNodeConfig(values.head ? path.join(stateFolder, 'config.json') : PATHS.nodeConfig);
  const log = agentLog(clock, config.debug);
  logConfig(log, config);
  const events = new EventRing(clock, log);
  const facts = await machineFacts();

  await using services = new AsyncDisposableStack();
  const migration = services.use(await openMigrationSupport({ ...facts, kind, stateFolder, clock, log }));
  const identity = { kind, config, facts, migration } as const;
  const publish = (event: string, text: string, fields?: Fields) => events.publish(event, text, fields);
  const nics = services.use(values.head ? new ObservedNics(clock) : ownNics({ config, clock, log, publish }));
  let watch: PhaseWatch | undefined;
  const onChange = () => watch?.check();
  // A machine that belongs to somebody takes guests when its owner says so.
  const settings = new SettingsFile(path.join(stateFolder, 'settings.json'), values.head ? { block: true } : {});
  const speed = services.use(machineSpeed(stateFolder, settings, clock, publish));
  void speed.begin();
  let nodeClock: NodeClock | undefined;
  const unfit = () => nodeClock?.unfit;
  const startJobs = jobStarter({ settings, stateFolder, clock, log, events, speed, unfit, migration });
  const cluster = services.use(
    await Cluster.start({ identity, nics, clock, log, events, onChange, stateFolder, startJobs }, stop),
  );
  const stopping = () => stop.aborted;
  const firewall = new OwnFirewall(clock, () => lanPorts(cluster.session?.overlay.self.port));
  nodeClock = values.head ? undefined : services.use(followHeads({ cluster, clock, log, publish }));
  const moreChecks = () => [...nics.checks(), ...firewall.checks(), ...(nodeClock?.checks() ?? [])];
  const statusDeps = { identity, nics, cluster, clock, stopping, moreChecks, speed: () => speed.speed() };
  const api: AgentApi = {
    phase: () => phaseOf(statusDeps),
    status: () => statusOf(statusDeps),
    look: async () => (values.head ? firewall.look() : undefined),
    nodes: () => viewsOf(cluster, speed.speed()),
    askLoads: async (member) => cluster.session?.jobs?.loads.ask(cluster.views(), member),
    events,
    speed,
    jobs: jobsOf(cluster, settings, clock),
    leave: () => cluster.leave(),
    join: (code) => cluster.join(code),
    setMap: (text) => cluster.setMap(text),
    setAddress: (nic, cidr, gateway) => nics.setAddress(nic, cidr, gateway),
    counters: () => serviceCounters(cluster, events),
  };
  services.use(new LogCut([`${PATHS.run}/agent.log`, `${PATHS.run}/relay.log`], clock));
  const text = () => screenText(api.status(), api.nodes(), moveLines(events.since()));
  const screen = values.head ? undefined : services.use(new Screen(PATHS.screen, clock, text));
  services.use(await startHttp({ api, socketPath: PATHS.agentSocket, peerUid, log }, stop));
  const testMigration = testMigrationOnJoin(migration, { phase: () => api.phase(), cluster, events });
  const refresh = () => (screen?.refresh(), testMigration());
  watch = services.use(new PhaseWatch(clock, events, () => api.phase(), refresh));
  services.use(startHpc({ ...api, running: () => cluster.session?.jobs, settings, clock }));
  nics.onChange(onChange);
  await aborted(stop);
  watch.check();
}

function logConfig(log: Log, { addresses, noDhcp, role, hostname, join }: NodeConfig): void {
  log.debug('configuration', { addresses, noDhcp, role, hostname, secret: join !== undefined });
}

function ownNics({ log, ...deps }: Pick<NicsDeps, 'config' | 'clock' | 'log' | 'publish'>): Nics {
  const more = { run: runCommand, random: Math.random, scratch: PATHS.run };
  return new Nics({ ...deps, ...more, log: log.child({ service: 'nics' }) });
}

function jobsOf(cluster: Cluster, settings: SettingsFile, clock: Clock): JobsApi {
  const [jobs, starting] = [() => cluster.session?.jobs, () => cluster.session?.isStarting === true];
  return new JobsApi({ jobs, starting, settings, members: () => cluster.views(), clock });
}

/** The members with what is known of their load. */
function viewsOf(cluster: Cluster, speed: number): NodeView[] {
  const views = withoutPredecessors(cluster.views());
  const loaded = cluster.session?.jobs?.loads.views(views) ?? views;
  return loaded.map((view) => (view.self ? { ...view, speed } : view));
}

function agentLog(clock: Clock, debug: boolean): Log {
  return makeLog({
    write: sayLine,
    wall: () => clock.wall(),
    level: debug ? 'debug' : 'info',
    readable: isatty(STDERR),
  });
}

const STDERR = 2;

/** Not by process.stderr, which gives up for good when its file has no room once. */
function sayLine(line: string): void {
  try {
    writeSync(STDERR, `${line}\n`);
  } catch {
    // Nobody to tell.
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}

const stop = new AbortController();
// Another agent is to take over: this one goes as if it was killed, and jobs and guests go on.
process.on('SIGHUP', () => process.exit(0));
for (const name of ['SIGTERM', 'SIGINT'] as const)
  process.on(name, () => {
    stop.abort(new Error(`stopped by ${name}`));
    setTimeout(() => process.exit(1), LEAVE_TIMES.agent).unref();
  });
runAgent(process.argv.slice(2), stop.signal).then(
  () => process.exit(0),
  (error: unknown) => {
    process.stderr.write(`plumpos agent: ${messageOf(error)}\n`);
    process.exit(1);
  },
);
