// Controls the kernel's NFS server through its control files.
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { EXPORTER } from '../../linux/native-program.ts';
import { PlumpError } from '../../base/errors.ts';
import { mount, unmount } from '../../linux/mounts.ts';
import type { NetworkNamespace } from '../../linux/netns.ts';
import { readText } from '../../linux/read-text.ts';
import type { RunCommand } from '../../linux/run-command.ts';

const THREADS = 8;
/** The lease is short, so that programs at home do not wait long for a host that stopped responding. */
const LEASE_SECONDS = 10;
/** NFSv2 and v3 must be off before a listener is added, or the kernel calls a portmapper that does not exist. */
const VERSIONS = '-2 -3 +4 -4.0 +4.1 +4.2';

/** The mount points of the server's control file systems. */
export interface NfsdPaths {
  readonly control: string;
  /** The rpc_pipefs through which the kernel asks nfsdcld who may reclaim locks after a restart. */
  readonly pipes: string;
}

/** A listener whose connections have the rights of one user. */
export interface UserListener {
  readonly port: number;
  readonly address: string;
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
}

/** The server in the overlay's namespace. It outlives the agent, and the next agent takes it over unchanged. */
export class Nfsd {
  readonly #namespace: NetworkNamespace;
  readonly #paths: NfsdPaths;
  readonly #run: RunCommand;

  constructor(namespace: NetworkNamespace, paths: NfsdPaths, run: RunCommand) {
    this.#namespace = namespace;
    this.#paths = paths;
    this.#run = run;
  }

  get running(): boolean {
    return Number(this.#read('threads')) > 0;
  }

  /** Mounts the control files and configures the server, but starts no thread. Start `nfsdcld` next. */
  async prepare(): Promise<void> {
    await this.#run('modprobe', ['nfsd']);
    for (const [type, target] of [
      ['nfsd', this.#paths.control],
      ['rpc_pipefs', this.#paths.pipes],
    ] as const) {
      mkdirSync(target, { recursive: true });
      unmount(target);
      this.#namespace.run(() => mount({ source: type, target, type }));
    }
    // Stop what an earlier agent left behind, but only if there is something: on Linux 6.12 this write first starts a
    // stopped server with the default NFS versions, which fails without a portmapper.
    if (this.running || this.#read('portlist') !== '') this.#write('threads', '0');
    this.#write('nfsv4leasetime', String(LEASE_SECONDS));
    this.#write('nfsv4gracetime', String(LEASE_SECONDS));
    this.#write('versions', VERSIONS);
  }

  /** Starts the threads. Add a listener first, or the server opens the standard port to everyone. */
  serve(): void {
    this.#write('threads', String(THREADS));
  }

  /** Stops the server, which drops its listeners and its export caches. */
  stop(): void {
    if (this.running) this.#write('threads', '0');
    unmount(this.#paths.control);
    unmount(this.#paths.pipes);
  }

  /** @throws PlumpError PLUMP_TOOL if the port is taken */
  async listen({ port, address, uid, gid, groups }: UserListener): Promise<void> {
    const map = (ids: readonly number[]) => [...new Set([0, ...ids])].map((id) => `${id} ${id} 1`).join(';');
    const args = [
      'listen',
      String(port),
      address,
      map([uid]),
      map([gid, ...groups]),
      `${this.#paths.control}/portlist`,
    ];
    await this.#namespace.run(() => this.#run(EXPORTER, args));
  }

  /** Drops the opens, locks and delegations of every client whose name contains `identifier`. */
  async expireClients(identifier: string): Promise<void> {
    const directory = `${this.#paths.control}/clients`;
    const matching = readdirSync(directory).filter((id) => {
      const name = /^name: "(.*)"$/m.exec(readText(`${directory}/${id}/info`))?.[1] ?? '';
      return name.includes(identifier);
    });
    for (const id of matching)
      await writeFile(`${directory}/${id}/ctl`, 'expire\n').catch((error: unknown) => {
        // The client may have disconnected in the meantime.
        if (existsSync(`${directory}/${id}`)) throw error;
      });
  }

  #read(file: string): string {
    return readText(`${this.#paths.control}/${file}`).trim();
  }

  #write(file: string, value: string): void {
    try {
      writeFileSync(`${this.#paths.control}/${file}`, `${value}\n`);
    } catch (cause) {
      throw new PlumpError('PLUMP_SYSTEM', `the NFS server refuses ${file} = ${value}`, { cause });
    }
  }
}
