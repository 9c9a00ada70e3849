// Wires up this member as a home: its journal, the watch on its deputies, and the capture of ordinary processes.
import os from 'node:os';
import path from 'node:path';
import type { MemberBalance } from '../../policy/balance/member-balance.ts';
import { textOf } from '../../common/base/byte-text.ts';
import { Copies, type CopiesDeps } from '../../policy/capture/copies.ts';
import { Processes } from '../../policy/capture/processes.ts';
import { JobMounts } from '../../jobs/home-services/job-mounts.ts';
import { Notes } from '../../jobs/home-services/notes.ts';
import { Candidates } from '../../jobs/home/candidates.ts';
import type { CheckpointStore } from '../../jobs/home/core/checkpoints/checkpoint-store.ts';
import { Home } from '../../jobs/home/core/home.ts';
import { recordAfterReboot } from '../../jobs/home/core/job-outcome.ts';
import { JobFiles } from '../../jobs/home/journal.ts';
import { memberFile } from '../../jobs/home/member-file.ts';
import { MachinePids } from '../../jobs/home/linux/pid-space.ts';
import { withGuessedAppends } from '../../jobs/home/guessed-appends.ts';
import { UndoFiles } from '../../jobs/home/linux/undo-logs.ts';
import { mountForUsers } from '../../system/linux/files/user-directories.ts';
import { USER_FILES } from '../../jobs/home/linux/user-files.ts';
import { withDeputyLinks } from '../../jobs/home/deputy-links.ts';
import { RelayFiles } from '../../jobs/home/relay-files.ts';
import type { HostRequestGuard } from '../../jobs/host/core/host-request-guard.ts';
import type { Job } from '../../jobs/job/core/job.ts';
import { newToken } from '../../system/linux/new-token.ts';
import type { HomeKernel } from '../../common/model/job/guest-ops.ts';
import type { MemberLoad } from '../../common/model/job/guest.ts';
import { PATHS } from '../../common/model/paths.ts';
import { withFaults } from '../../network/rpc/faults.ts';
import type { MemberClient } from '../../network/rpc/member-client.ts';
import type { JobsDeps } from './jobs-deps.ts';
import { messageOf } from '../../common/base/errors.ts';
import { Deputies } from '../../jobs/home/deputies.ts';
import type { NetworkAccess } from '../../jobs/home/core/hosts/own-networks.ts';
import { lanPaths } from './lan-paths.ts';
import { machineNetworks } from '../../jobs/home/linux/network-state.ts';

/** The services that a home works with. */
interface HomePeers extends Pick<CopiesDeps, 'guests'> {
  readonly client: MemberClient;
  readonly guard: HostRequestGuard;
  readonly kernel: HomeKernel;
  readonly balance: MemberBalance;
  readonly checkpoints?: CheckpointStore;
  /** Asks the member with this overlay address for its load. */
  loadAt(member: string): Promise<MemberLoad>;
}

const MAX_LOST_SHOWN = 5;

/** The caller calls `home.begin()` when the host can reach this home. */
export function startHome(services: AsyncDisposableStack, deps: JobsDeps, parts: HomePeers) {
  const { client, guard, guests, kernel, balance, loadAt } = parts;
  const { overlay, clock, events, settings, members } = deps;
  const self = overlay.self.overlay;
  const journal = new JobFiles(path.join(deps.stateDirectory, 'jobs'), self);
  const places = new Candidates({
    members,
    load: ({ overlay: member }) => loadAt(member),
    jobs: () => home.jobs(),
    now: () => clock.now(),
  });
  const copies = new Copies({ guests, kernel, clock, journalFile: (id) => journal.fileOf(id) });
  const recovered = journal.load();
  if (journal.lost.length > 0) events.publish('job.lost', lostText(journal.lost));
  for (const job of journal.lost) deps.history?.recordEnd(recordAfterReboot(job, clock.wall()));
  const relay = new RelayFiles(path.join(PATHS.run, 'relay'), self);
  relay.keepOnly([...recovered, ...journal.ended()]);
  const home: Home = new Home(
    {
      self,
      clock,
      random: Math.random,
      kernel,
      files: USER_FILES,
      undo: openUndoLogs(deps),
      confinements: deps.confinements,
      notes: new Notes(PATHS.run, deps.confinements),
      balance,
      captures: withFaults('home', copies),
      ...(parts.checkpoints && { checkpoints: parts.checkpoints }),
      journal: withDeputyLinks(withGuessedAppends(journal, PATHS.undo), PATHS.run, recovered),
      memory: memberFileOf(deps),
      relay,
      network: networksOf(deps),
      pids: new MachinePids(path.join(PATHS.run, 'pid-ranges.json'), clock, deps.log),
      host: (member) => withFaults('home', member === self ? withFaults('host', guard.for(self)) : client.host(member)),
      ping: async (member) => (member === self ? undefined : client.ping(member)),
      reaches: async (member, timeoutMs) => member === self || client.reaches(member, timeoutMs),
      members,
      places: (among) => places.get(among),
      settings: () => settings.forHome(),
      number: () => members().find((member) => member.self)?.number ?? 1,
      newToken,
      recordEnd: (job) => deps.history?.recordEnd(job),
      event: (type, text, fields) => events.publish(type, text, fields),
    },
    recovered,
  );
  const files = new JobMounts(kernel, deps.listedMounts, clock, deps.log, deps.confinements);
  const fixed = { home, kernel, files };
  const run = () => ({ ...fixed, settings: settings.forHome(), members: members(), hostName: os.hostname() });
  services.use(home);
  const processes = services.use(new Processes({ ...deps, balance, copies, run, places: () => places.get() }));
  services.use(new Deputies(clock, home, (error) => deps.log.error('cannot end a job', { error: messageOf(error) })));
  return { home, processes, files };
}

/** No file server may start before the mount, or it would log nothing. */
function openUndoLogs({ stateDirectory, confinements }: JobsDeps): UndoFiles {
  mountForUsers(path.join(stateDirectory, 'undo'), PATHS.undo);
  return new UndoFiles({ directory: PATHS.undo, rulesOf: (user) => confinements?.argumentsOf(user) ?? [] });
}

/** Names the jobs that were running at the last shutdown. Their deputies are gone and cannot report them. */
function lostText(jobs: readonly Job[]): string {
  const names = jobs.slice(0, MAX_LOST_SHOWN).map(({ spec }) => textOf(spec.argv.join(' ').slice(0, 60)));
  const more = jobs.length > names.length ? ` and ${jobs.length - names.length} more` : '';
  return `these jobs ended when this machine shut down: ${names.join(', ')}${more}`;
}

function networksOf(deps: JobsDeps): NetworkAccess {
  const pathTo = lanPaths(deps);
  return machineNetworks(path.join(PATHS.run, 'networks.json'), (member) => pathTo(member).addresses[0], deps.log);
}

export function memberFileOf({ log }: JobsDeps) {
  return memberFile(path.join(PATHS.run, 'members.json'), log);
}
