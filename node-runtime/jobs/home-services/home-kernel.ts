// Starts the services that a home provides to its jobs: the file servers, and the NAT for their network.
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import type { JobNetwork } from '../job/linux/job-network.ts';
import type { HomeKernel } from '../../common/model/job/guest-ops.ts';
import { FileServers, type FileServersDeps } from './file-servers.ts';
import { exitCommand, HomeNetwork } from './home-network.ts';
import { ExitForwards } from './linux/exit-forwards.ts';
import { readHomeMounts } from './linux/read-home-mounts.ts';
import { SupervisedProcess } from './linux/supervised-process.ts';
import { isUserAddress, type UserLinks } from './linux/user-links.ts';
import { PassableMounts } from './passable-mounts.ts';
import { readStuckJob } from './stuck-job.ts';

export interface HomeKernelOptions extends Pick<FileServersDeps, 'roleOf' | 'installedOf' | 'rulesOf'> {
  readonly network: JobNetwork;
  /** The directory for state that lasts until the next boot. */
  readonly run: string;
  /** Without it, the machine's own network stays as it is. */
  readonly userLinks?: Pick<UserLinks, 'connect'>;
  readonly clock: Clock;
  readonly log: Log;
}

/** Each part starts on first use. Disposing the result stops all of them. */
export function startHomeKernel(options: HomeKernelOptions): HomeKernel & AsyncDisposable {
  const { run, clock, log } = options;
  const { self, namespace, gate, links } = options.network;
  const stateFile = path.join(run, 'file-servers.json');
  const files = new FileServers({ ...options, namespace, self, stateFile, passable: new PassableMounts(clock) });
  const control = path.join(run, 'exit.api');
  const [file, args] = exitCommand(namespace.path, control);
  let exit: SupervisedProcess | undefined;
  const network = new HomeNetwork({
    links,
    gate,
    forwards: new ExitForwards(control, clock),
    log,
    // The NAT runs outside the overlay's namespace, so its connections look like those of any program at home.
    startExit(restarted) {
      exit ??= new SupervisedProcess({ file, args, pidFile: path.join(run, 'exit.pid'), restarted }, clock, log);
    },
  });
  return {
    grant: (...rest) => files.grant(...rest),
    grants: async () => files.grants(),
    ownFileServer: (user) => files.pidOf(self, user),
    awaitedLocks: (isSilent) => files.awaitedLocks(isSilent),
    stuckJob: (uid) => readStuckJob(run, uid),
    restrict: (...rest) => files.restrict(...rest),
    rest: (member, user) => files.rest(member, user),
    fence: (member, user) => files.fence(member, user),
    lacksFuse: () => !existsSync('/dev/fuse'),
    homeMounts: async (wanted) => readHomeMounts(wanted),
    async route(address, to, uid) {
      await Promise.all([options.userLinks?.connect(uid, address), network.route(address, to, uid)]);
    },
    addresses: async () => (await gate.ownAddresses()).filter((address) => !isUserAddress(address)),
    publish: (id, address, ports) => network.publish(id, address, ports),
    release: (...rest) => network.release(...rest),
    async [Symbol.asyncDispose]() {
      await files[Symbol.asyncDispose]();
      await exit?.[Symbol.asyncDispose]();
    },
  };
}
