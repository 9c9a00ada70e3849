// The entry point of the agent, the daemon that runs on every member. It starts each service in turn.
import path from 'node:path';
import { openAgentContext } from './agent/agent-context.ts';
import { prepareInnerDirectory } from './agent/inner-directory.ts';
import { awaitAdmission } from './agent/cluster/await-admission.ts';
import { Cluster } from './agent/cluster/cluster.ts';
import { createAgentApi } from './agent/create-agent-api.ts';
import { followHeads } from './agent/cluster/follow-heads.ts';
import { startHttp } from './agent/http/server.ts';
import { jobStarter } from './agent/jobs/jobs.ts';
import { LogCut } from './agent/log-cut.ts';
import { testMigrationOnJoin } from './agent/jobs/migration-test.ts';
import type { NodeClock } from './agent/cluster/node-clock.ts';
import { openMigrationSupport } from './agent/jobs/open-migration-support.ts';
import { PhaseWatch } from './agent/phase-watch.ts';
import { aborted, runDaemon } from './agent/run-daemon.ts';
import { Screen, screenText } from './agent/screen.ts';
import { startHistory } from './agent/start-history.ts';
import { startNics } from './agent/start-nics.ts';
import { watchCondition } from './agent/start-node-power.ts';
import { startPower } from './agent/start-power.ts';
import { machineSpeed } from './policy/balance/speed.ts';
import { Listeners } from './common/base/listeners.ts';
import { startHpc } from './agent/hpc/start-hpc.ts';
import { peerUid } from './system/linux/net/peer-credentials.ts';
import { migrateSoftwareFile } from './system/linux/files/software-file.ts';
import { ListedMounts } from './jobs/home-services/listed-mounts.ts';
import { Shares } from './jobs/mfs/shares.ts';
import { moveLines } from './common/display/moves.ts';
import { PATHS } from './common/model/paths.ts';
import { SettingsFile } from './policy/settings/job-settings.ts';
import { Submissions } from './policy/submissions/submissions.ts';
import { Confinements } from './jobs/home-services/confinements.ts';

/** Runs until `stop` aborts. The services are then disposed in reverse order, which leaves the cluster cleanly. */
async function runAgent(argv: readonly string[], stop: AbortSignal): Promise<void> {
  const { kind, stateDirectory, clock, config, log, events, publish, facts } = await openAgentContext(argv);
  const isHead = kind === 'head';
  await using services = new AsyncDisposableStack();

  // This machine: CRIU, NICs, settings and CPU speed. A head accepts guests only after its owner allows it.
  const migration = services.use(await openMigrationSupport({ ...facts, kind, stateDirectory, clock, log }));
  const nics = services.use(startNics(kind, { config, clock, log, publish }));
  const settings = new SettingsFile(
    path.join(stateDirectory, 'settings.json'),
    isHead ? { block: true } : {},
    config.role,
  );
  const condition = services.use(watchCondition({ isNode: !isHead, clock, publish }));
  const identity = { kind, config, facts, migration, condition, role: () => settings.get().role } as const;
  const speed = services.use(machineSpeed(stateDirectory, settings, clock, publish));
  void speed.begin();
  const [shares, listedMounts] = [new Shares(stateDirectory, !isHead, log), new ListedMounts(stateDirectory, log)];
  const installed = new ListedMounts(stateDirectory, log, migrateSoftwareFile(stateDirectory));
  const installedOf = (uid: number) => installed.list(uid);
  const confinements = isHead ? new Confinements({ stateDirectory, run: PATHS.run, installedOf }) : undefined;
  const files = { shares, listedMounts, installed, confinements, memberChanges: new Listeners() };

  // The cluster: overlay, membership, discovery and jobs. It calls back into two services that start after it.
  let phaseWatch: PhaseWatch | undefined;
  let nodeClock: NodeClock | undefined;
  const onChange = () => (clock.wake(), files.memberChanges.notify(), phaseWatch?.check());
  const unfit = () => nodeClock?.unfit ?? condition.unfit;
  let started: Cluster | undefined;
  const history = isHead ? services.use(startHistory(stateDirectory, () => started, events, clock)) : undefined;
  const hasSpool = isHead && prepareInnerDirectory();
  const forJobs = { settings, stateDirectory, hasSpool, clock, log, events, speed, unfit, migration, history };
  const startJobs = jobStarter({ ...forJobs, ...files, condition });
  const cluster = services.use(
    await Cluster.start({ identity, nics, clock, log, events, onChange, stateDirectory, startJobs }, stop),
  );
  started = cluster;
  for (const source of [settings, condition])
    services.use(source.onChange(() => (clock.wake(), cluster.session?.factsChanged())));
  // A head never rests, because no event tells it that its users have started a program.
  if (!isHead) clock.restWhile(() => cluster.session?.jobs?.isIdle() === true);
  events.observe(() => clock.wake());
  nodeClock = isHead ? undefined : services.use(followHeads({ cluster, clock, log, publish }));
  const admission = services.use(await awaitAdmission({ identity, cluster, nics, clock, log }));
  const power = services.use(startPower({ isHead, stateDirectory, cluster, nics, clock, log }));

  const isReady = () => cluster.session?.jobs !== undefined;
  const submissions = hasSpool ? services.use(new Submissions({ stateDirectory, isReady, clock, log })) : undefined;

  // The local interfaces: log files, a node's screen, the HTTP API, phase events and /run/hpc.
  const parts = { identity, nics, cluster, nodeClock, speed, settings, events, clock, history, ...files };
  const api = createAgentApi({ ...parts, power, submissions }, stop);
  services.use(new LogCut([`${PATHS.run}/agent.log`, `${PATHS.run}/relay.log`], clock));
  const renderScreen = () => screenText(api.status(), api.nodes(), moveLines(events.since()), admission?.code);
  const screen = isHead ? undefined : services.use(new Screen(PATHS.screen, clock, renderScreen));
  services.use(await startHttp({ api, socketPath: PATHS.agentSocket, peerUid, log }, stop));
  if (hasSpool)
    services.use(await startHttp({ api, socketPath: PATHS.innerSocket, isInner: true, peerUid, log }, stop));
  const testMigration = testMigrationOnJoin(migration, { phase: () => api.phase(), cluster, events });
  const onPoll = () => (screen?.refresh(), testMigration());
  phaseWatch = services.use(new PhaseWatch(clock, events, () => api.phase(), onPoll));
  services.use(
    startHpc({ ...api, members: () => cluster.views(), running: () => cluster.session?.jobs, settings, clock }),
  );
  nics.onChange(onChange);

  await aborted(stop);
  phaseWatch.check();
}

runDaemon((stop) => runAgent(process.argv.slice(2), stop));
