import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { textOf } from '../base/byte-text.ts';
import { type Clock, sleep } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import type { MigrationSupport } from '../criu/migration-support.ts';
import { HostLiveness } from '../home/core/host-liveness.ts';
import { discardedError, HostRequestGuard } from '../host/core/host-request-guard.ts';
import type { HomeDeps } from '../home/core/home-context.ts';
import { Home } from '../home/core/home.ts';
import type { Job } from '../job/core/job.ts';
import type { GuestRef, MemberLoad } from '../model/guest.ts';
import type { HomeKernel, HostOps, ImageReceiver } from '../model/guest-ops.ts';
import type { SweepReport } from '../model/job.ts';
import type { NodeView } from '../model/member.ts';
import { LEAVE_TIMES } from '../model/leave-times.ts';
import { PATHS } from '../model/paths.ts';
import { PORTS } from '../model/ports.ts';
import { bootId } from '../linux/boot-id.ts';
import { machineLoad } from '../linux/load.ts';
import { unusedMB } from '../linux/memory-state.ts';
import type { EventRing } from '../events/events.ts';
import { openJobNetwork } from '../job/linux/job-network.ts';
import { readMounts } from '../linux/mount-table.ts';
import { runCommand } from '../linux/run-command.ts';
import { nodeLoad } from '../balance/core/node-load.ts';
import type { MemberBalance } from '../balance/member-balance.ts';
import { MemberLoads } from '../balance/member-loads.ts';
import { withReservations } from '../balance/reserved-capacity.ts';
import { startBalance, type StartBalanceDeps } from '../balance/start-balance.ts';
import { startHomeKernel } from '../exports/home-kernel.ts';
import type { Guests } from '../host/guests.ts';
import { type GuestsOptions, startGuests } from '../host/start-guests.ts';
import { MemberClient } from '../rpc/member-client.ts';
import { type MemberServerDeps, startMemberServer } from '../rpc/member-server.ts';
import { OVERLAY_NAMESPACE, type Overlay } from '../overlay/overlay.ts';
import { Deputies } from '../home/deputies.ts';
import { DiskWatch } from '../home/disk-watch.ts';
import type { SettingsFile } from '../settings/job-settings.ts';
import { SettingsReplication } from '../settings/settings-replication.ts';
import { guestMoves } from '../host/guest-moves.ts';
import { JobFiles, readFormerAddresses } from '../home/journal.ts';
import { PassableMounts } from '../exports/passable-mounts.ts';
import { Candidates } from '../home/candidates.ts';
import { RelayFiles } from '../home/relay-files.ts';
import { memberFile } from '../home/member-file.ts';
import { inhibitSleep, StayAwake } from '../home/stay-awake.ts';
import { runProgram } from '../home/run-program.ts';
import { startRunServer } from '../home/run-server.ts';
import { withFaults } from '../rpc/faults.ts';
import { expelGuests } from './sweep.ts';
import { sweepTunnels } from '../home/sweep-tunnels.ts';

/** What a member needs to be home and host. */
export interface JobsDeps {
  readonly overlay: Overlay;
  members(): readonly NodeView[];
  readonly settings: SettingsFile;
  /** Folder of what is kept: on a disk where there is one. */
  readonly stateFolder: string;
  readonly speed: StartBalanceDeps['speed'];
  /** Why this member takes no guests now, whatever its owner allows; undefined when it does. */
  unfit(): string | undefined;
  readonly migration: Pick<MigrationSupport, 'status' | 'program'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly events: EventRing;
}

/** A member's part in running jobs: its own, and those it hosts. */
export interface Jobs extends AsyncDisposable {
  readonly home: Home;
  /** What is hosted here, whoever's. */
  readonly guests: Pick<HostOps, 'list'> & Pick<Guests, 'all'>;
  /** How busy the members are. */
  readonly loads: MemberLoads;
  /** The wall clock of another member, by its overlay address (ms since 1970). */
  timeAt(member: string): Promise<number>;
  /** Sends the guests of others away. */
  expel(): Promise<SweepReport>;
}

/** Sticks are slow. */
const SYNC_MS = 10 * 60_000;
const LOST_SHOWN = 5;
const LEAVES = 'leaves the cluster';

/** Asks a member, by its overlay address, how busy it is. */
type LoadAt = (member: string) => Promise<MemberLoad>;

/** {@link startJobs} for whoever has an overlay. */
export function jobStarter(deps: Omit<JobsDeps, 'overlay' | 'members'>) {
  return (overlay: Overlay, members: () => readonly NodeView[]): Promise<Jobs> =>
    startJobs({ ...deps, overlay, members });
}

/** Takes up what an agent before left, then serves: run.sock, the members' API, guests. */
async function startJobs(deps: JobsDeps): Promise<Jobs> {
  const { overlay, clock, log, stateFolder } = deps;
  const self = overlay.self.overlay;
  await using services = new AsyncDisposableStack();
  const nameOf = (member: string) => deps.members().find((one) => one.overlay === member)?.name ?? member;
  const connectTcp = (address: string, port: number) => overlay.connectTcp(address, port);
  const client = services.use(new MemberClient({ connectTcp, nameOf }));
  const network = services.use(await openJobNetwork(OVERLAY_NAMESPACE, self));
  const common = { network, run: PATHS.run, clock };
  const kernel = services.use(
    startHomeKernel({ ...common, state: stateFolder, log: log.child({ service: 'exports' }) }),
  );
  const homeOf = (member: string) => (member === self ? home.opsFor(self) : client.home(member));
  const ended = (ref: GuestRef) => balance.ended(ref);
  const hosting = { ...hostingOf(deps), homeOf, ended, moved: guestMoves(deps.events, self, nameOf) };
  const guests = services.use(startGuests({ ...common, ...hosting, send: client.sendImages }));
  let leaving = false;
  const host = withReservations(withFaults('guests', guests), () => balance);
  const gate = new HostRequestGuard(host, (home) => {
    if (leaving) return LEAVES;
    return home === self ? undefined : closedTo(deps, 'takes no guests (plumpos ctl noblock)');
  });
  const balance: MemberBalance = services.use(
    startBalance({ ...deps, guests: () => guests.all(), hosts: () => hostsOf(home), homeOf }),
  );
  const unfit = () => (leaving ? LEAVES : deps.unfit());
  const loadAt = async (member: string) =>
    member === self ? ownLoad({ ...deps, unfit }, balance, self) : await client.load(member);
  const home: Home = services.use(makeHome(deps, client, gate, { kernel, balance, loadAt }));
  home.begin();
  const failed = (error: unknown) => log.error('cannot end a job', { error: messageOf(error) });
  services.use(new Deputies(clock, home, failed));
  services.use(listenForRelay(self));
  services.use(watchDisks(deps, home));
  const others = () => partnersOf(home, guests).filter((member) => member !== self);
  services.use(sweepTunnels(deps, network.links, () => [...deps.members().map((one) => one.overlay), ...others()]));
  services.use(new StayAwake({ busy: () => others().length > 0, hold: inhibitSleep, clock }));
  const keepsakes = services.use(startKeepsakes(deps, client));
  const parts = { guests: host, load: () => loadAt(self), keep: keepsakes.exchange.bind(keepsakes) };
  services.use(serveMembers(deps, home, gate, parts));
  services.use(await serveDeputies(deps, home, kernel));
  const owned = services.move();
  return {
    home,
    guests,
    loads: loadsOf(balance, loadAt, clock),
    timeAt: (member) => client.time(member),
    expel: () => (balance.keepClear(), expelGuests(self, guests, client)),
    async [Symbol.asyncDispose]() {
      leaving = true;
      balance.close();
      await Promise.race([expelGuests(self, guests, client).catch(failed), sleep(clock, LEAVE_TIMES.guests)]);
      const ending = home.endAll('its home left the cluster').catch(failed);
      await Promise.race([ending, sleep(clock, LEAVE_TIMES.ownJobs)]);
      await owned.disposeAsync();
    },
  };
}

function startKeepsakes(deps: JobsDeps, client: MemberClient): SettingsReplication {
  return new SettingsReplication({ ...deps, boot: bootId(), tell: (member, own) => client.keep(member, own) });
}

/** Members that run a job of this home, or whose job runs here. */
function partnersOf(home: Home, guests: Pick<Guests, 'all'>): string[] {
  const hosts = home.away().flatMap(({ host, move }) => [host, ...(move ? [move.to] : [])]);
  return [...hosts, ...guests.all().map(({ ref }) => ref.home)];
}

/** What this member's hosting takes from the agent. */
function hostingOf(deps: JobsDeps): Pick<GuestsOptions, 'cgroups' | 'silentMs' | 'cpuFlags' | 'criu' | 'log'> {
  return {
    cgroups: PATHS.jobCgroups,
    silentMs: silenceOf(deps),
    cpuFlags: deps.members().find((member) => member.self)?.cpuFlags ?? [],
    criu: () => deps.migration.program,
    log: deps.log.child({ service: 'guests' }),
  };
}

function makeHome(
  deps: JobsDeps,
  client: MemberClient,
  gate: HostRequestGuard,
  { loadAt, ...parts }: Pick<HomeDeps, 'kernel' | 'balance'> & { readonly loadAt: LoadAt },
): Home {
  const { overlay, clock, events, settings, members } = deps;
  const self = overlay.self.overlay;
  const journal = new JobFiles(path.join(deps.stateFolder, 'jobs'), self);
  const places = new Candidates({
    members,
    load: ({ overlay: member }) => loadAt(member),
    jobs: () => home.jobs(),
    now: () => clock.now(),
  });
  const kept = journal.load(readFormerAddresses());
  if (journal.lost.length > 0) events.publish('job.lost', lostText(journal.lost));
  const home: Home = new Home(
    {
      self,
      clock,
      random: Math.random,
      ...parts,
      journal,
      memory: memoryOf(deps),
      relay: new RelayFiles(path.join(PATHS.run, 'relay'), self),
      host: (member) => withFaults('home', member === self ? withFaults('host', gate.for(self)) : client.host(member)),
      ping: async (member) => (member === self ? undefined : client.ping(member)),
      members,
      places: () => places.get(),
      settings: () => settings.forHome(),
      number: () => members().find((member) => member.self)?.number ?? 1,
      newToken: () => randomBytes(16).toString('hex'),
      event: (type, text, fields) => events.publish(type, text, fields),
    },
    kept,
  );
  return home;
}

/** What ran when this machine went down: nobody else could tell. */
function lostText(jobs: readonly Job[]): string {
  const names = jobs.slice(0, LOST_SHOWN).map(({ spec }) => textOf(spec.argv.join(' ').slice(0, 60)));
  const more = jobs.length > names.length ? ` and ${jobs.length - names.length} more` : '';
  return `these jobs ended when this machine shut down: ${names.join(', ')}${more}`;
}

function hostsOf(home: Home): Set<string> {
  return new Set(home.away().map(({ host }) => host));
}

function memoryOf({ log }: JobsDeps) {
  return memberFile(path.join(PATHS.run, 'members.json'), log);
}

/** How long homes have been silent; one that left or was booted again never comes back. */
function silenceOf(deps: JobsDeps): (member: string) => number {
  const { clock, members } = deps;
  const contacts = new HostLiveness(clock, { ...memoryOf(deps), save: () => {} });
  return (member) => {
    const listed = members();
    contacts.see(listed);
    if (contacts.statusOf(member) !== 'there') return Number.POSITIVE_INFINITY;
    const view = listed.find(({ overlay }) => overlay === member);
    if (view?.state === 'alive') contacts.heard(member);
    return view?.state === 'alive' ? view.silentMs : contacts.silentMs(member);
  };
}

/** Why others' jobs cannot come; `blocked` is said where its owner wants it so. */
function closedTo({ settings, unfit }: JobsDeps, blocked: string): string | undefined {
  return settings.get().block === true ? blocked : unfit();
}

function ownLoad(deps: JobsDeps, balance: MemberBalance, self: string): MemberLoad {
  const closed = closedTo(deps, 'takes no guests');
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

/** What anybody sees of the load of members. */
function loadsOf(balance: MemberBalance, loadAt: LoadAt, clock: Clock): MemberLoads {
  const known = (member: string) => {
    const load = balance.loadOf(member);
    return load && nodeLoad(load.figures, load.ageMs);
  };
  return new MemberLoads({ known, ask: async (member) => (await loadAt(member)).figures, clock });
}

function watchDisks({ clock, log }: JobsDeps, home: Home): Disposable {
  // Services of systemd that began meanwhile may hold what was mounted for jobs: umount writes nothing out then.
  let hadJobs = false;
  const busy = () => (hadJobs ||= home.jobs().length > 0);
  return new DiskWatch({
    busy,
    mounts: readMounts,
    sync: () => runCommand('sync', [], { timeoutMs: SYNC_MS }),
    clock,
    log,
  });
}

/** The relay learns where to listen. */
function listenForRelay(self: string): Disposable {
  const file = path.join(PATHS.run, 'relay', 'listen');
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, `${self} ${PORTS.relay}\n`, { mode: 0o600 });
  return { [Symbol.dispose]: () => rmSync(file, { force: true }) };
}

function serveMembers(
  deps: JobsDeps,
  home: Home,
  gate: HostRequestGuard,
  { guests, load, keep }: Pick<MemberServerDeps, 'load' | 'keep'> & { readonly guests: ImageReceiver },
): AsyncDisposable {
  const wanted = async (ref: GuestRef, receive: () => Promise<void>) => {
    if (gate.gone(ref)) throw discardedError(ref);
    await receive();
  };
  return startMemberServer({
    listenTcp: (server, port) => deps.overlay.listenTcp(server, port),
    host: (sender) => withFaults('host', gate.for(sender)),
    home: (sender) => home.opsFor(sender),
    load,
    wall: () => deps.clock.wall(),
    keep,
    images: withFaults<ImageReceiver>('host', {
      receiveMemory: (ref, ...rest) => wanted(ref, () => guests.receiveMemory(ref, ...rest)),
      receive: (ref, ...rest) => wanted(ref, () => guests.receive(ref, ...rest)),
    }),
    log: deps.log,
  });
}

function serveDeputies(deps: JobsDeps, home: Home, kernel: HomeKernel): Promise<AsyncDisposable> {
  const passable = new PassableMounts(deps.clock);
  return startRunServer({
    socketPath: path.join(PATHS.run, 'run.sock'),
    run: (caller, request, withdrawn, say) =>
      runProgram(
        { home, kernel, settings: deps.settings.forHome(), members: deps.members(), hostName: os.hostname(), passable },
        caller,
        request,
        withdrawn,
        say,
      ),
    ended: (id, token, status) => home.ended(id, token, status),
  });
}
