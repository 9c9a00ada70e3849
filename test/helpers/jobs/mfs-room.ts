// A head and two nodes in namespaces, each with a real /mfs. A LAN stands in for the overlay.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { runCommand } from '#runtime/system/linux/process/run-command.ts';
import { readText } from '#runtime/system/linux/files/read-text.ts';
import { jobDirectory, type ShareChange } from '#runtime/common/model/mfs.ts';
import { Lan } from '../network/lan.ts';
import { bundledFixture, nativePrograms } from '../system/member-programs.ts';
import { asUser, endOf } from './room-command.ts';

const NAMES = ['head', 'n1', 'n2'] as const;
export type Name = (typeof NAMES)[number];

/** A job as /mfs sees it. */
export interface RoomJob {
  readonly id: string;
  readonly home: Name;
  readonly host: Name;
  readonly uid: number;
}

const FIXTURES = path.resolve(import.meta.dirname, '../../fixtures/mfs');
const POLL_INTERVAL_MS = 50;
/** Generous, because the members may run in an emulated PC. */
const TIMEOUT_MS = 240_000;

const addressOf = (name: Name) => `fd00::${NAMES.indexOf(name) + 1}`;

export class MfsRoom implements AsyncDisposable {
  readonly #directory = mkdtempSync('/tmp/plumpos-mfs-');
  readonly #lan: Lan;
  readonly #members = new Map<Name, ChildProcess>();
  /** What the members have logged. */
  log = '';

  private constructor(lan: Lan) {
    this.#lan = lan;
  }

  static async start(): Promise<MfsRoom> {
    if (!existsSync('/dev/fuse')) await runCommand('modprobe', ['fuse']);
    const room = new MfsRoom(await Lan.make());
    const program = path.join(await nativePrograms(), 'mfs');
    for (const name of NAMES) await room.#boot(name, program);
    for (const name of NAMES) await room.#until(() => existsSync(room.#file(name, '/run/agent.pid')));
    return room;
  }

  /** Runs a command in a plain shell, and returns its standard output and standard error together. */
  sh(name: Name, uid: number, command: string): Promise<string> {
    return this.#enter(name, asUser(uid, `exec 2>&1; ${command}`));
  }

  /** Runs a command with the /mfs of a job, whether or not the job's home knows of it. */
  inJob({ id, home, host, uid }: RoomJob, command: string): Promise<string> {
    const directory = jobDirectory({ id, generation: 1, home: addressOf(home) }, uid);
    const bind = ['unshare', '-m', 'sh', '-c', 'mount --bind "$0" /mfs && exec "$@"', directory];
    return this.#enter(host, [...bind, ...asUser(uid, `exec 2>&1; ${command}`)]);
  }

  /** Replaces the job table of a home. */
  setJobs(home: Name, jobs: readonly RoomJob[]): void {
    const table = jobs.map(({ id, host, uid }) => {
      const spec = { user: { uid, gid: uid, groups: [2000] } };
      return { id, state: { name: 'running' }, host: addressOf(host), generation: 1, spec };
    });
    writeFileSync(this.#file(home, '/run/jobs.json'), JSON.stringify(table));
  }

  async share(name: Name, change: ShareChange): Promise<void> {
    writeFileSync(this.#file(name, '/run/shares.json'), JSON.stringify(change));
    await this.sh(name, 0, 'kill -USR2 "$(cat /run/agent.pid)"');
    await this.#until(() => !existsSync(this.#file(name, '/run/shares.json')));
  }

  /** Creates a file in the member's /data, for which a command can wait. */
  signal(name: Name, file: string): void {
    writeFileSync(this.#file(name, `/data/${file}`), '');
  }

  setCable(name: Name, state: 'up' | 'down'): Promise<void> {
    return this.#lan.switch(`link set p${NAMES.indexOf(name) + 1} ${state}`);
  }

  /** Returns the path here of a member's file. It is empty until the member's first process exists. */
  #file(name: Name, file: string): string {
    const pid = this.#members.get(name)?.pid;
    return `/proc/${readText(`/proc/${pid}/task/${pid}/children`).trim()}/root${file}`;
  }

  async #enter(name: Name, command: readonly string[]): Promise<string> {
    const pid = this.#members.get(name)?.pid;
    const enter = ['-t', `${pid}`, '-m', '-n', `--pid=/proc/${pid}/ns/pid_for_children`];
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };
    const { stdout, stderr } = await endOf(spawn('nsenter', [...enter, ...command], { cwd: '/', env }), '');
    return `${stdout}${stderr}`;
  }

  async #until(isDone: () => boolean): Promise<void> {
    for (const deadline = performance.now() + TIMEOUT_MS; !isDone(); await wait(POLL_INTERVAL_MS))
      if (performance.now() > deadline || /Error|^\w+: (mount|pivot_root):/m.test(this.log))
        throw new Error(`a member has failed:\n${this.log}`);
  }

  async #boot(name: Name, program: string): Promise<void> {
    const host = this.#lan.host(name);
    // Duplicate address detection would delay the address.
    await host.run('sysctl', ['-qw', 'net.ipv6.conf.default.accept_dad=0']);
    await host.plug('eth0', 0, `${addressOf(name)}/64`);
    const node = [process.execPath, '--disable-warning=ExperimentalWarning', await bundledFixture('mfs/member')];
    const member = [`${FIXTURES}/member.sh`, this.#directory, ...node, program, String(NAMES.indexOf(name))];
    const [file, ...args] = endsWithUs(['unshare', '--mount-proc', '-p', '-f', '--kill-child', ...member], 'KILL');
    const child = host.namespace.run(() => spawn(file, args, { stdio: ['ignore', 'ignore', 'pipe'] }));
    child.stderr.setEncoding('utf8').on('data', (text: string) => void (this.log += `${name}: ${text}`));
    this.#members.set(name, child);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#members.values()) if (child.kill('SIGKILL')) await once(child, 'close');
    await this.#lan[Symbol.asyncDispose]();
    rmdirSync(this.#directory);
  }
}
