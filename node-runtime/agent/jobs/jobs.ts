// Starts this member's host, balancer and home, in that order, and then the servers that they need.
import type { MemberBalance } from '../../policy/balance/member-balance.ts';
import type { MemberLoads } from '../../policy/balance/member-loads.ts';
import { sleep } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import { Late } from '../../common/base/late.ts';
import type { Processes } from '../../policy/capture/processes.ts';
import type { Home } from '../../jobs/home/core/home.ts';
import type { Guests } from '../../jobs/host/guests.ts';
import { bootId } from '../../system/linux/boot-id.ts';
import { startMfs } from '../../jobs/mfs/start-mfs.ts';
import { C_CONSTANTS } from '../../common/model/c-constants.ts';
import type { HostOps } from '../../common/model/job/guest-ops.ts';
import type { SweepReport } from '../../common/model/job/job.ts';
import { LEAVE_TIMES } from '../../common/model/member/leave-times.ts';
import type { ControlOps } from '../../common/model/member/member-control.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import type { PowerOps } from '../../common/model/member/power.ts';
import type { Overlay } from '../../network/overlay/overlay.ts';
import type { NodePower } from '../../policy/power/core/node-power.ts';
import { controlFor } from '../../policy/settings/member-control.ts';
import { SettingsReplication } from '../../policy/settings/settings-replication.ts';
import type { JobsDeps } from './jobs-deps.ts';
import { openConnections } from './open-connections.ts';
import { serveDeputies } from './serve-deputies.ts';
import { serveMembers } from './serve-members.ts';
import { startBalancer } from './start-balancer.ts';
import { startHome } from './start-home.ts';
import { startHost } from './start-host.ts';
import { nodePower } from '../start-node-power.ts';
import { startUpkeep } from './start-upkeep.ts';
import { bringHome, expelGuests } from './sweep.ts';
import type { HardwareOps } from '../../common/model/member/hardware.ts';
import { nodeHardware } from '../node-hardware.ts';
import type { JobMounts } from '../../jobs/home-services/job-mounts.ts';

/** The running job services of a member. */
export interface Jobs extends AsyncDisposable {
  readonly home: Home;
  /** All jobs that run here, including this home's own. */
  readonly guests: Pick<HostOps, 'list'> & Pick<Guests, 'all'>;
  /** The processes of this machine that are not jobs. */
  readonly processes: Processes;
  readonly files: JobMounts;
  /** The known loads of the members. */
  readonly loads: MemberLoads;
  /** Whether this member has no jobs and no guests, and no member has had work for a while. */
  isIdle(): boolean;
  /** Reads the wall clock of the member with this overlay address, in milliseconds since 1970. */
  timeAt(member: string): Promise<number>;
  /** Asks the homes of other members' guests to move them away. */
  expel(): Promise<SweepReport>;
  /** Returns why this member takes no guests now, apart from `block`. */
  unfit(): string | undefined;
  /** Waits briefly until this member's settings would outlast a reboot, and tells whether they would. */
  isSaved(): Promise<boolean>;
  /** Returns the operations on the settings of the member with this overlay address. */
  readonly controlAt: (member: string) => ControlOps;
  /** The same for its power. */
  readonly powerAt: (member: string) => PowerOps;
  readonly hardwareAt: (member: string) => HardwareOps;
  /** Returns the operations on this member's power for the caller with this name or overlay address. */
  readonly powerFor: (sender: string) => PowerOps;
}

/** Binds the dependencies that are known before a session has an overlay. */
export function jobStarter(deps: Omit<JobsDeps, 'overlay' | 'members'>) {
  return (overlay: Overlay, members: () => readonly NodeView[]): Promise<Jobs> =>
    startJobs({ ...deps, overlay, members });
}

/** Recovers the jobs and guests of the previous agent, and then serves run.sock and the API between members. */
async function startJobs(given: JobsDeps): Promise<Jobs> {
  const [clock, self] = [given.clock, given.overlay.self.overlay];
  await using services = new AsyncDisposableStack();
  const connections = await openConnections(services, given);
  const { client, kernel, network } = connections;
  const [lateBalance, lateHome] = [new Late<MemberBalance>('balancer'), new Late<Home>('home')];
  let leaving = false;
  const homeOf = (member: string) => (member === self ? lateHome.get().opsFor(self) : client.home(member));
  const peers = { balance: lateBalance.get, home: lateHome.get, homeOf, isLeaving: () => leaving };

  const ownPower: NodePower = nodePower(given, () => ({ home, guests, expel }));
  const hostDeps = { ...given, unfit: () => ownPower.unfit ?? given.unfit() };
  const { guests, guard, receiver, checkpoints, ...host } = startHost(services, hostDeps, connections, peers);
  const deps = { ...given, unfit: host.unfit };
  const { balance, unfit, loadAt, loads } = startBalancer(services, deps, { ...peers, guests, client });
  lateBalance.set(balance);
  const homeParts = { client, guard, guests, kernel, balance, loadAt, checkpoints };
  const { home, processes, files } = startHome(services, deps, homeParts);
  lateHome.set(home).begin();
  startUpkeep(services, deps, { home, guests, links: network.links });

  const replication = services.use(
    new SettingsReplication({ ...deps, boot: bootId(), tell: (member, own) => client.keep(member, own) }),
  );
  const keep = replication.exchange.bind(replication);
  const expel = () =>
    balance.keepClear(() => expelGuests(self, guests, client).finally(() => void guests.closeLanes()));
  const [isSaved, untilRestored] = [() => replication.isSaved(), () => replication.untilRestored()];
  const control = (sender: string) =>
    controlFor({ ...deps, unfit, expel, isSaved, bring: () => bringHome(home) }, sender);
  const { confirm } = services.use(await startMfs(deps, { jobs: () => home.jobs(), ask: client.confirm }));
  const power = (sender: string) => ownPower.opsFor(sender);
  const operations = { control, power, hardware: nodeHardware(deps), load: () => loadAt(self), keep, confirm };
  services.use(serveMembers(deps, home, guard, { guests: receiver, untilRestored, ...operations }));
  await serveDeputies(services, deps, home, kernel, files);
  const owned = services.move();
  const logFailure = (error: unknown) => given.log.error('cannot end a job', { error: messageOf(error) });
  return {
    home,
    guests,
    processes,
    files,
    loads,
    isIdle: () => balance.isIdle && guests.all().length + home.jobs().length + home.endedJobs().length === 0,
    timeAt: (member) => client.time(member),
    expel,
    unfit,
    isSaved,
    controlAt: (member) => (member === self ? control(self) : client.control(member)),
    powerAt: (member) => (member === self ? power(self) : client.power(member)),
    hardwareAt: (member) => (member === self ? operations.hardware : client.hardware(member)),
    powerFor: power,
    async [Symbol.asyncDispose]() {
      leaving = true;
      balance.close();
      processes[Symbol.dispose]();
      await Promise.race([expelGuests(self, guests, client).catch(logFailure), sleep(clock, LEAVE_TIMES.guests)]);
      await Promise.race([home.endAll(C_CONSTANTS.HOME_LEFT).catch(logFailure), sleep(clock, LEAVE_TIMES.ownJobs)]);
      await owned.disposeAsync();
    },
  };
}
