// Wires up this member's two roles for jobs, home and host, with the balancer and the servers that they need.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Clock, sleep } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { HostLiveness } from '../home/core/host-liveness.ts';
import { discardedError, HostRequestGuard } from '../host/core/host-request-guard.ts';
import type { Home } from '../home/core/home.ts';
import type { GuestRef, MemberLoad } from '../model/guest.ts';
import type { HomeOps, HostOps, ImageReceiver } from '../model/guest-ops.ts';
import type { SweepReport } from '../model/job.ts';
import type { ControlOps } from '../model/member-control.ts';
import type { NodeView } from '../model/member.ts';
import { LEAVE_TIMES } from '../model/leave-times.ts';
import { PATHS } from '../model/paths.ts';
import { PORTS } from '../model/ports.ts';
import { bootId } from '../linux/boot-id.ts';
import { machineLoad } from '../linux/load.ts';
import { unusedMB } from '../linux/memory-state.ts';
import { openJobNetwork } from '../job/linux/job-network.ts';
import { mountsAtLastChange } from '../linux/mount-table.ts';
import { runCommand } from '../linux/run-command.ts';
import { nodeLoad } from '../balance/core/node-load.ts';
import type { MemberBalance } from '../balance/member-balance.ts';
import { MemberLoads } from '../balance/member-loads.ts';
import { withReservations } from '../balance/reserved-capacity.ts';
import { startBalance } from '../balance/start-balance.ts';
import { openCheckpoints } from '../checkpoint/open-checkpoints.ts';
import { startHomeKernel } from '../exports/home-kernel.ts';
import type { Guests } from '../host/guests.ts';
import { type GuestsOptions, startGuests } from '../host/start-guests.ts';
import { ImageClient } from '../rpc/image-client.ts';
import { MemberClient } from '../rpc/member-client.ts';
import { type MemberServerDeps, startMemberServer } from '../rpc/member-server.ts';
import { OVERLAY_NAMESPACE, type Overlay } from '../overlay/overlay.ts';
import { Deputies } from '../home/deputies.ts';
import { DiskWatch } from '../home/disk-watch.ts';
import { controlFor } from '../settings/member-control.ts';
import { SettingsReplication } from '../settings/settings-replication.ts';
import { guestMoves } from '../host/guest-moves.ts';
import { inhibitSleep, StayAwake } from '../home/stay-awake.ts';
import { withFaults } from '../rpc/faults.ts';
import { startMfs } from '../mfs/start-mfs.ts';
import { lanPaths } from './lan-paths.ts';
import type { Processes } from '../capture/processes.ts';
import type { JobsDeps } from './jobs-deps.ts';
import { makeHome, memberFileOf } from './make-home.ts';
import { serveDeputies } from './serve-deputies.ts';
import { guestCpuPercent, loadRefusal, recallOnRoleChange, startPool } from './start-pool.ts';
import { bringHome, expelGuests } from './sweep.ts';
import { sweepTunnels } from '../home/sweep-tunnels.ts';

/** The running job services of a member. */
export interface Jobs extends AsyncDisposable {
  readonly home: Home;
  /** All jobs that run here, including this home's own. */
  readonly guests: Pick<HostOps, 'list'> & Pick<Guests, 'all'>;
  /** The processes of this machine that are not jobs. */
  readonly processes: Processes;
  /** The known loads of the members. */
  readonly loads: MemberLoads;
  /** Reads the wall clock of the member with this overlay address, in milliseconds since 1970. */
  timeAt(member: string): Promise<number>;
  /** Asks the homes of other members' guests to move them away. */
  expel(): Promise<SweepReport>;
  /** Returns why this member takes no guests now, apart from `block`. */
  unfit(): string | undefined;
  /** Returns the operations on the settings of the member with this overlay address. */
  readonly controlAt: (member: string) => ControlOps;
}

/** Syncing a USB stick can take minutes. */
const SYNC_TIMEOUT_MS = 10 * 60_000;
const HOME_LEFT = 'its home left the cluster';
const LEAVING_REASON = 'leaves the cluster';

/** Asks the member with this overlay address for its load. */
type LoadAt = (member: string) => Promise<MemberLoad>;

type MemberOperations = Pick<MemberServerDeps, 'load' | 'keep' | 'control' | 'confirm'>;

/** Binds the dependencies that are known before a session has an overlay. */
export function jobStarter(deps: Omit<JobsDeps, 'overlay' | 'members'>) {
  return (overlay: Overlay, members: () => readonly NodeView[]): Promise<Jobs> =>
    startJobs({ ...deps, overlay, members });
}

/** Recovers the jobs and guests of the previous agent, and then serves run.sock and the API between members. */
async function startJobs(given: JobsDeps): Promise<Jobs> {
  const deps: JobsDeps = { ...given, unfit: () => pool.refusal ?? given.unfit() };
  const { overlay, clock, log } = deps;
  const self = overlay.self.overlay;
  await using services = new AsyncDisposableStack();
  const { nameOf, client, images, common, kernel } = await openConnections(services, deps);
  const homeOf = (member: string): HomeOps => (member === self ? home.opsFor(self) : client.home(member));
  const ended = (ref: GuestRef) => balance.ended(ref);
  const hosting = { ...hostingOf(deps), homeOf, ended, moved: guestMoves(deps.events, self, nameOf) };
  const hostReceiver = (): ImageReceiver => host;
  const { store, receiver, send } = openCheckpoints({ ...deps, self, send: images.send, guests: hostReceiver });
  const guests = services.use(startGuests({ ...common, ...hosting, send }));
  const pool = services.use(startPool(deps, guests, homeOf));
  let leaving = false;
  const host = withReservations(withFaults('guests', guests), () => balance);
  const guard = new HostRequestGuard(host, (home) => {
    if (leaving) return LEAVING_REASON;
    return home === self ? undefined : guestRefusal(deps, 'takes no guests (plumpos ctl noblock)');
  });
  const balance: MemberBalance = services.use(
    startBalance({ ...deps, guests: () => guests.all(), hosts: () => hostsOf(home), homeOf }),
  );
  const unfit = () => (leaving ? LEAVING_REASON : (deps.unfit() ?? loadRefusal(deps, balance)));
  const loadAt = async (member: string) =>
    member === self ? ownLoad({ ...deps, unfit }, balance, self) : await client.load(member);
  const { home, processes } = makeHome(deps, { client, guard, guests, kernel, balance, loadAt, checkpoints: store });
  services.use(home).begin();
  services.use(processes);
  const logFailure = (error: unknown) => log.error('cannot end a job', { error: messageOf(error) });
  services.use(new Deputies(clock, home, logFailure));
  startUpkeep(services, deps, { home, guests, links: common.network.links });
  const replication = services.use(startSettingsReplication(deps, client));
  const keep = replication.exchange.bind(replication);
  const expel = () => (balance.keepClear(), expelGuests(self, guests, client));
  const control = (sender: string) => controlFor({ ...deps, unfit, expel, bring: () => bringHome(home) }, sender);
  const { confirm } = services.use(await startMfs(deps, { jobs: () => home.jobs(), ask: client.confirm }));
  services.use(serveMembers(deps, home, guard, { guests: receiver, control, load: () => loadAt(self), keep, confirm }));
  await serveDeputies(services, deps, home, kernel);
  const owned = services.move();
  return {
    home,
    guests,
    processes,
    loads: loadsOf(balance, loadAt, clock),
    timeAt: (member) => client.time(member),
    expel,
    unfit,
    controlAt: (member) => (member === self ? control(self) : client.control(member)),
    async [Symbol.asyncDispose]() {
      leaving = true;
      balance.close();
      processes[Symbol.dispose]();
      await Promise.race([expelGuests(self, guests, client).catch(logFailure), sleep(clock, LEAVE_TIMES.guests)]);
      await Promise.race([home.endAll(HOME_LEFT).catch(logFailure), sleep(clock, LEAVE_TIMES.ownJobs)]);
      await owned.disposeAsync();
    },
  };
}

/** Opens the clients for other members, the network of jobs, and the export of this home's files. */
async function openConnections(services: AsyncDisposableStack, deps: JobsDeps) {
  const { overlay, clock, log, stateDirectory } = deps;
  const nameOf = (member: string) => deps.members().find((view) => view.overlay === member)?.name ?? member;
  const connectTcp = (address: string, port: number) => overlay.connectTcp(address, port);
  const client = services.use(new MemberClient({ connectTcp, nameOf }));
  const images = services.use(new ImageClient({ connectTcp, nameOf, lanPathTo: lanPaths(deps), log }));
  const network = services.use(await openJobNetwork(OVERLAY_NAMESPACE, overlay.self.overlay));
  const common = { network, run: PATHS.run, clock };
  const kernel = services.use(
    startHomeKernel({ ...common, state: stateDirectory, log: log.child({ service: 'exports' }) }),
  );
  return { nameOf, client, images, common, kernel };
}

/** Starts the small services that keep this machine fit for its jobs: the relay's address, disks, tunnels and sleep. */
function startUpkeep(
  services: AsyncDisposableStack,
  deps: JobsDeps,
  { home, guests, links }: Pick<Jobs, 'home' | 'guests'> & { readonly links: Parameters<typeof sweepTunnels>[1] },
): void {
  const self = deps.overlay.self.overlay;
  const others = () => partnersOf(home, guests).filter((member) => member !== self);
  services.use(listenForRelay(self));
  services.use(watchDisks(deps, home));
  services.use(recallOnRoleChange(deps, home));
  services.use(sweepTunnels(deps, links, () => [...deps.members().map((view) => view.overlay), ...others()]));
  services.use(new StayAwake({ busy: () => others().length > 0, hold: inhibitSleep, clock: deps.clock }));
}

function startSettingsReplication(deps: JobsDeps, client: MemberClient): SettingsReplication {
  return new SettingsReplication({ ...deps, boot: bootId(), tell: (member, own) => client.keep(member, own) });
}

/** Returns the members that host a job of this home, and the homes of the guests here. */
function partnersOf(home: Home, guests: Pick<Guests, 'all'>): string[] {
  const hosts = home.away().flatMap(({ host, move }) => [host, ...(move ? [move.to] : [])]);
  return [...hosts, ...guests.all().map(({ ref }) => ref.home)];
}

/** Selects the agent's settings for the host service. */
function hostingOf(deps: JobsDeps): Omit<GuestsOptions, 'network' | 'run' | 'clock' | 'send' | 'homeOf'> {
  return {
    cgroups: PATHS.jobCgroups,
    silentMs: silenceOf(deps),
    cpuFlags: deps.members().find((member) => member.self)?.cpuFlags ?? [],
    criu: () => deps.migration.program,
    guestCpuPercent: () => guestCpuPercent(deps),
    log: deps.log.child({ service: 'guests' }),
  };
}

function hostsOf(home: Home): Set<string> {
  return new Set(home.away().map(({ host }) => host));
}

/** Returns a function that gives a home's time of silence. It is infinite once the home has left or rebooted. */
function silenceOf(deps: JobsDeps): (member: string) => number {
  const { clock, members } = deps;
  const liveness = new HostLiveness(clock, { ...memberFileOf(deps), save: () => {} });
  return (member) => {
    const listed = members();
    liveness.see(listed);
    if (liveness.statusOf(member) !== 'there') return Number.POSITIVE_INFINITY;
    const view = listed.find(({ overlay }) => overlay === member);
    if (view?.state === 'alive') liveness.heard(member);
    return view?.state === 'alive' ? view.silentMs : liveness.silentMs(member);
  };
}

/** Returns the reason why this member refuses guests. `blocked` is the text for `plumpos ctl block`. */
function guestRefusal({ settings, unfit }: JobsDeps, blocked: string): string | undefined {
  return settings.get().block === true ? blocked : unfit();
}

function ownLoad(deps: JobsDeps, balance: MemberBalance, self: string): MemberLoad {
  const closed = guestRefusal(deps, 'takes no guests');
  const own = balance.loadOf(self);
  const figures = own && { figures: { ...own.figures, unusedMB: unusedMB() } };
  const immobile = deps.migration.status.reason;
  return {
    ...machineLoad(),
    ...(closed === undefined ? {} : { closed }),
    ...(immobile === undefined ? {} : { immobile }),
    ...figures,
  };
}

/** Combines the loads that the balancer knows with direct requests for the missing ones. */
function loadsOf(balance: MemberBalance, loadAt: LoadAt, clock: Clock): MemberLoads {
  const known = (member: string) => {
    const load = balance.loadOf(member);
    return load && nodeLoad(load.figures, load.ageMs);
  };
  return new MemberLoads({ known, ask: async (member) => (await loadAt(member)).figures, clock });
}

function watchDisks({ clock, log }: JobsDeps, home: Home): Disposable {
  // A systemd service that started later may hold a copy of a mount made for jobs. umount then does not flush the disk.
  let hadJobs = false;
  const busy = () => (hadJobs ||= home.jobs().length > 0);
  return new DiskWatch({
    busy,
    mounts: mountsAtLastChange,
    sync: () => runCommand('sync', [], { timeoutMs: SYNC_TIMEOUT_MS }),
    clock,
    log,
  });
}

/** Writes the file that tells the relay where to listen. */
function listenForRelay(self: string): Disposable {
  const file = path.join(PATHS.run, 'relay', 'listen');
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, `${self} ${PORTS.relay}\n`, { mode: 0o600 });
  return { [Symbol.dispose]: () => rmSync(file, { force: true }) };
}

function serveMembers(
  deps: JobsDeps,
  home: Home,
  guard: HostRequestGuard,
  { guests, ...operations }: MemberOperations & { readonly guests: ImageReceiver },
): AsyncDisposable {
  const unlessDiscarded = async <T>(ref: GuestRef, receive: () => Promise<T>) => {
    if (guard.gone(ref)) throw discardedError(ref);
    return await receive();
  };
  return startMemberServer({
    listenTcp: (server, port) => deps.overlay.listenTcp(server, port),
    host: (sender) => withFaults('host', guard.for(sender)),
    home: (sender) => home.opsFor(sender),
    ...operations,
    wall: () => deps.clock.wall(),
    lanPathTo: lanPaths(deps),
    images: withFaults<ImageReceiver>('host', {
      admit: (ref, ...rest) => unlessDiscarded(ref, () => guests.admit(ref, ...rest)),
      receiveShim: (ref, ...rest) => unlessDiscarded(ref, () => guests.receiveShim(ref, ...rest)),
      receiveRound: (ref, ...rest) => unlessDiscarded(ref, () => guests.receiveRound(ref, ...rest)),
      receiveMemory: (ref, ...rest) => unlessDiscarded(ref, () => guests.receiveMemory(ref, ...rest)),
      receive: (ref, ...rest) => unlessDiscarded(ref, () => guests.receive(ref, ...rest)),
    }),
    log: deps.log,
  });
}
