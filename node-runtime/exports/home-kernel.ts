// Wires up the kernel side of a home: the NFS server, the NAT for its jobs, and their helper processes.
import { existsSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { HomeKernel } from '../model/guest-ops.ts';
import { type HomeMount, type JobUser, userKey } from '../model/job-spec.ts';
import { PATHS } from '../model/paths.ts';
import { EXPORTER } from '../linux/native-program.ts';
import { ExitForwards } from './linux/exit-forwards.ts';
import type { JobNetwork } from '../job/linux/job-network.ts';
import { SupervisedProcess, type SupervisedProcessSpec } from './linux/supervised-process.ts';
import { Nfsd } from './linux/nfsd.ts';
import { runCommand } from '../linux/run-command.ts';
import { ExportTree } from './export-tree.ts';
import { FileServers } from './file-servers.ts';
import { HomeFiles } from './home-files.ts';
import { exitCommand, HomeNetwork } from './home-network.ts';
import { PassableMounts } from './passable-mounts.ts';

export interface HomeKernelOptions {
  readonly network: JobNetwork;
  /** The directory for state that lasts until the next boot. */
  readonly run: string;
  /** The directory for the NFS server's recovery state. It is on a disk if the member has one. */
  readonly state: string;
  readonly clock: Clock;
  readonly log: Log;
}

/** Each part starts on first use. Disposing the result stops and removes all of them. */
export function startHomeKernel(options: HomeKernelOptions): HomeKernel & AsyncDisposable {
  const { run, clock, log } = options;
  const { namespace, gate, links } = options.network;
  const helpers = new Helpers(options);
  const files = startFiles(options, helpers);
  const control = path.join(run, 'exit.api');
  const network = new HomeNetwork({
    links,
    gate,
    forwards: new ExitForwards(control, clock),
    log,
    // The NAT runs outside the overlay's namespace, so its connections look like those of any program at home.
    startExit: (restarted) => helpers.start('exit', exitCommand(namespace.path, control), { restarted }),
  });
  return {
    ...files,
    route: (...args) => network.route(...args),
    publish: (id, address, ports) => network.publish(id, address, ports),
    release: (...args) => network.release(...args),
  };
}

/** A member keeps the file system that it has for a user until its access is revoked. */
function startFiles(
  { network: { self, namespace, gate }, run, state, clock, log }: HomeKernelOptions,
  helpers: Helpers,
) {
  const pipes = path.join(run, 'rpc_pipefs');
  const nfsd = new Nfsd(namespace, { control: path.join(run, 'nfsd'), pipes }, runCommand);
  const tree = new ExportTree(path.join(run, 'export'));
  const startHelpers = () => {
    helpers.startInside('nfsdcld', ['nfsdcld', ['-F', '-p', pipes, '-s', path.join(state, 'cld')]]);
    helpers.startInside('answerer', [EXPORTER, ['answer']]);
  };
  const mounts = new PassableMounts(clock);
  const shared = { namespace, self, passable: (user: JobUser, all: readonly HomeMount[]) => mounts.of(user, all) };
  const [nfsState, stateFile] = [path.join(run, 'exports.json'), path.join(run, 'file-servers.json')];
  const nfs = new HomeFiles({ ...shared, nfsd, tree, gate, stateFile: nfsState, helpers: startHelpers });
  const servers = new FileServers({ ...shared, stateFile, homeMounts: () => tree.homeMounts(), clock, log });
  const filesOf = (member: string, user: JobUser) =>
    [nfs, servers].find((kind) => kind.grants().some((it) => userKey(it.member, it.user) === userKey(member, user)));
  const newFiles = () => (existsSync(PATHS.useHomefs) ? servers : nfs);
  return {
    grant: (member: string, user: JobUser) => (filesOf(member, user) ?? newFiles()).grant(member, user),
    grants: async () => [...nfs.grants(), ...servers.grants()],
    hold: (member: string, user: JobUser) => servers.hold(member, user).then(() => nfs.hold(member, user)),
    fence: (member: string, user: JobUser) => servers.fence(member, user).then(() => nfs.fence(member, user)),
    revoke: (member: string, user: JobUser) => servers.fence(member, user).then(() => nfs.revoke(member, user)),
    homeMounts: async () => tree.homeMounts(),
    async [Symbol.asyncDispose]() {
      await servers[Symbol.asyncDispose]();
      nfsd.stop();
      await helpers[Symbol.asyncDispose]();
      tree.remove();
    },
  };
}

/** Starts each helper process at most once. */
class Helpers implements AsyncDisposable {
  readonly #options: HomeKernelOptions;
  readonly #running = new Map<string, SupervisedProcess>();

  constructor(options: HomeKernelOptions) {
    this.#options = options;
    mkdirSync(path.join(options.state, 'cld'), { recursive: true, mode: 0o700 });
  }

  /** Starts the helper inside the overlay's network namespace. */
  startInside(name: string, command: readonly [string, readonly string[]]): void {
    this.start(name, command, { around: (action) => this.#options.network.namespace.run(action) });
  }

  start(
    name: string,
    [file, args]: readonly [string, readonly string[]],
    overrides: Partial<SupervisedProcessSpec>,
  ): void {
    if (this.#running.has(name)) return;
    const { run, clock, log } = this.#options;
    const spec = { file, args, pidFile: path.join(run, `${name}.pid`), ...overrides };
    this.#running.set(name, new SupervisedProcess(spec, clock, log));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#running.values()) await child[Symbol.asyncDispose]();
  }
}
