// Creates the services on which all features of a home build.
import { messageOf } from '../../../common/base/errors.ts';
import type { Job } from '../../job/core/job.ts';
import { Access } from './hosts/access.ts';
import { FailingHosts } from './batch/failing-hosts.ts';
import { Ending } from './end.ts';
import type { HomeDeps } from './home-deps.ts';
import type { JobHook } from './hooks.ts';
import { HostLiveness } from './hosts/host-liveness.ts';
import type { HostReport } from './hosts/host-reports.ts';
import { JobLife } from './job-life.ts';
import { JobRecords } from './job-records.ts';
import { JobTable } from './job-table.ts';
import { Lanes } from './start/lanes.ts';
import { LimitNotices } from './limit-notices.ts';
import { withLivenessTracking } from './hosts/liveness-tracking.ts';
import { StaleCopies } from './hosts/stale-copies.ts';
import { Notices } from './notices.ts';
import { OwnNetworks } from './hosts/own-networks.ts';

export type HomeParts = ReturnType<typeof createHomeParts>;

/** The dependencies and services that one part of a home uses. */
export type Uses<Name extends keyof HomeParts> = Readonly<Pick<HomeParts, Name>>;

/** Each service is given only those that precede it. The caller fills `hooks` before the first job changes. */
export function createHomeParts(given: HomeDeps, recovered: readonly Job[], hooks: readonly JobHook[]) {
  const { clock, event, members, settings } = given;
  const liveness = new HostLiveness(clock, given.memory, () => given.members());
  const networks = given.network && new OwnNetworks(given.network, clock);
  /** Home knows at once that a member is out of reach if it has lost its own network. */
  const isSilent = (member: string) =>
    !liveness.answers(member) || networks?.isAwayFrom(member, liveness.members()) === true;
  const heard = (member: string) => {
    liveness.heard(member);
    if (member !== given.self) networks?.reached(member);
  };
  const host = (member: string) => withLivenessTracking(given.host(member), () => heard(member));
  const onJournalError = (error: unknown) => event('job.journal', `cannot update the job journal: ${messageOf(error)}`);
  const table = new JobTable(given.journal, recovered, onJournalError);
  const isAlive = (member: string) => members().some(({ overlay, state }) => overlay === member && state === 'alive');
  const lanes = new Lanes({ ...given, host, table, isAlive });
  const access = new Access({
    ...given,
    jobs: () => table.all(),
    answers: (member) => !isSilent(member),
    isAlive,
    onWithdrawn: (member, user) => lanes.withdrawn(member, user),
    lingerMs: () => settings().lingerMs,
    onError: (error) => event('job.trouble', messageOf(error)),
  });
  const base = {
    ...given,
    host,
    liveness,
    isSilent,
    table,
    lanes,
    access,
    hooks,
    reports: new Map<string, HostReport>(),
  };
  const life = new JobLife(base);
  const records = new JobRecords(base);
  const staleCopies = new StaleCopies({ ...base, life, records });
  const ending = new Ending({ ...base, life, staleCopies });
  const notices = new Notices(base);
  const limitNotices = new LimitNotices(base);
  const failingHosts = new FailingHosts(base);
  return { ...base, life, records, staleCopies, ending, networks, notices, limitNotices, failingHosts };
}
