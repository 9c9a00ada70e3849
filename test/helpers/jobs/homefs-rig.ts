// A directory at home, and hosts that mount it through real servers and clients. All of it is in one mount namespace.
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { Duplex } from 'node:stream';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { shellWord } from '#runtime/common/base/shell-word.ts';
import type { FileTraffic } from '#runtime/common/model/job/file-traffic.ts';
import type { HostRole } from '#runtime/jobs/home-services/core/host-role.ts';
import { readFileTraffic, sharedDirectory } from '#runtime/jobs/home-services/file-traffic.ts';
import { runCommand } from '#runtime/system/linux/process/run-command.ts';
import { FILE_PORTS } from '#runtime/common/model/net/ports.ts';
import type { BlockProxy } from './block-proxy.ts';
import { HomefsLink } from './homefs-link.ts';
import { nativePrograms } from '../system/member-programs.ts';
import { REPORTS_DIRECTORY } from '../system/sanitizer-settings.ts';
import { endOf } from './room-command.ts';

const USER = 1000;
const GROUPS = [USER, ...Array.from({ length: 40 }, (_, index) => 5000 + index)];
const ACCOUNT = [USER, USER, ...GROUPS].join();
const ENV = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C', PYTHONDONTWRITEBYTECODE: '1' };

export interface Host {
  readonly server: ChildProcess;
  readonly client: ChildProcess;
  readonly link: HomefsLink;
  /** The server's port. */
  readonly port: number;
  /** Where the client's volumes are mounted by number. */
  readonly directory: string;
}

interface HostOptions {
  readonly role?: HostRole;
  /** Other hosts reach this one's blocks through it. */
  readonly proxy?: BlockProxy;
  /** They confine the server. Each is KIND:SOURCE:PATH, as in jobs/homefs/grant.h. */
  readonly rules?: readonly string[];
}

export class HomefsRig implements AsyncDisposable {
  /** Commands start here. `home` is a tmpfs of the user, and `fixtures` has the files of test/fixtures/homefs. */
  readonly directory = mkdtempSync('/tmp/plumpos-homefs-');
  /** Where servers note their refusals. */
  readonly notes = `${sharedDirectory(this.directory)}/${USER}.refused`;
  /** What servers and clients have printed on stderr. */
  log = '';
  readonly #children: ChildProcess[] = [];
  readonly #links: HomefsLink[] = [];
  #namespace = 0;

  static async open(): Promise<HomefsRig> {
    if (!existsSync('/dev/fuse')) await runCommand('modprobe', ['fuse']);
    const rig = new HomefsRig();
    chmodSync(rig.directory, 0o755);
    mkdirSync(sharedDirectory(rig.directory), 0o700);
    for (const name of ['homefs', 'shim'])
      cpSync(path.join(await nativePrograms(), name), path.join(rig.directory, name));
    cpSync(path.resolve(import.meta.dirname, '../../fixtures/homefs'), path.join(rig.directory, 'fixtures'), {
      recursive: true,
    });
    const holder = rig.#start(['unshare', '-m', '--propagation', 'private', 'sh', '-c', 'echo; exec cat']);
    await once(holder.stdout!, 'data');
    rig.#namespace = holder.pid!;
    await rig.asRoot(`mkdir home; mount -t tmpfs -o uid=${USER},gid=${USER},mode=755 home home`);
    return rig;
  }

  /** Makes `home` an ext4 file system. Call it before a host is added. Inodes of 128 bytes have no time of birth. */
  async useExt4(inodeBytes = 256): Promise<void> {
    if (!existsSync('/dev/loop-control')) await runCommand('modprobe', ['loop']);
    await this.asRoot(`truncate -s 1G home/disk; mkfs.ext4 -q -I ${inodeBytes} -O ^has_journal -E root_owner=${USER}:${USER} home/disk
      mount -o loop home/disk home`);
  }

  /** Makes `home` a file system without file handles. fanotify cannot watch that, like most subvolumes of btrfs. */
  async useOverlay(): Promise<void> {
    await this.asRoot(`cd home; mkdir lower upper work; chown ${USER}:${USER} upper
      mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work,nfs_export=off home $PWD`);
  }

  /** Makes the servers read this value in a file of /proc/sys. The kernel's own setting stays as it is. */
  async pretend(setting: string, value: number): Promise<void> {
    await this.asRoot(
      `file=$(mktemp -p .); echo ${value} >$file; chmod 644 $file; mount --bind $file /proc/sys/${setting}`,
    );
  }

  /** What the hosts have cost home's link so far. */
  traffic(): FileTraffic {
    return readFileTraffic(this.directory, USER);
  }

  /** Mounts each volume at the mount point that is its key. */
  async addHost(
    volumes: Readonly<Record<string, string>>,
    { role = 'passes', proxy, rules }: HostOptions = {},
  ): Promise<Host> {
    const token = randomBytes(16).toString('hex');
    const directory = mkdtempSync(path.join(this.directory, 'client-'));
    const grant = rules === undefined ? '' : this.#grantOf(rules);
    // The process reads its token from stdin, and the agent's answer from stdout.
    const start = async (args: string) => {
      const child = this.#start(this.#inside(`exec ./homefs ${args}`));
      // One that refuses its arguments may have exited already.
      child.stdin!.on('error', () => {}).end(token);
      const [line] = await Promise.race([once(child.stdout!, 'data'), once(child, 'close')]);
      if (typeof line !== 'string') throw new Error(this.log);
      (child.stdout as Duplex).write('\n');
      return { child, port: Number(line.split(' ')[2]) };
    };
    const server = await start(
      `serve ::1 ${FILE_PORTS.first} ::1 ${ACCOUNT} ${sharedDirectory(this.directory)}/${USER} ${role} ${grant}`,
    );
    const link = await HomefsLink.to(server.port);
    link.proxy = proxy;
    this.#links.push(link);
    const client = await start(`connect ::1 ${link.port} ${USER} ${directory}`);
    const steps = Object.entries(volumes).map(
      ([point, source], number) => `id=$(findmnt -no ID -T ${source} | tail -n 1)
        ./homefs offer ${server.port} ${ACCOUNT} ${grant && `confined ${grant} --`} ${number} $id $(realpath ${source})
        ./homefs mount ${directory} ${number} directory; mkdir -p ${point}; mount --bind ${directory}/${number} ${point}`,
    );
    await this.asRoot(steps.join('\n'));
    return { server: server.child, client: client.child, link, port: server.port, directory };
  }

  /** Returns the arguments for homefs. Landlock must let a sanitizer write its report, and read the names in it. */
  #grantOf(rules: readonly string[]): string {
    return [`w::${REPORTS_DIRECTORY}`, `r::${this.directory}/homefs`, ...rules].map(shellWord).join(' ');
  }

  /** Runs a script as the user, and returns all of its output. @param root the directory that becomes its root */
  async sh(script: string, root = '/'): Promise<string> {
    const user = `--userspec=${USER}:${USER} --groups=${GROUPS.join()} ${root === '/' ? '--skip-chdir' : ''}`;
    return await this.#run(`exec chroot ${user} ${root} bash -c "$0" 2>&1`, script);
  }

  /** @throws if the script fails */
  async asRoot(script: string): Promise<string> {
    const output = await this.#run(`sh -ec "$0" 2>&1 && echo ok`, script);
    if (!output.endsWith('ok\n')) throw new Error(`${script}: ${output}`);
    return output.slice(0, -'ok\n'.length);
  }

  async #run(wrapper: string, script: string): Promise<string> {
    const [file = '', ...args] = [...this.#inside(wrapper), script];
    return (await endOf(spawn(file, args, { cwd: '/', env: ENV }), '')).stdout.toString();
  }

  #inside(script: string): string[] {
    return ['nsenter', '-t', `${this.#namespace}`, '-m', 'sh', '-c', `cd ${this.directory}; ${script}`];
  }

  #start(argv: readonly string[]): ChildProcess {
    const [file, ...args] = endsWithUs([...argv], 'KILL');
    const child = spawn(file, args, { cwd: '/', env: ENV });
    child.stdout.setEncoding('utf8');
    child.stderr.setEncoding('utf8').on('data', (text: string) => void (this.log += text));
    this.#children.push(child);
    return child;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children.toReversed()) if (child.kill('SIGKILL')) await once(child, 'exit');
    for (const link of this.#links) link[Symbol.dispose]();
    rmSync(this.directory, { recursive: true });
  }
}
