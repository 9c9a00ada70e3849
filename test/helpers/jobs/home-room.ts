// A single member for integration tests: the real `plumpos`, relay and shim and the agent's job services, in a mount
// namespace with a private /run/plumpos and /usr/lib/plumpos.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { readMounts } from '#runtime/system/linux/files/mount-table.ts';
import { bundledFixture, bundledRuntime, nativePrograms } from '../system/member-programs.ts';
import { asUser, type Ended, endOf } from './room-command.ts';
import { SANITIZED } from '../system/sanitizer-settings.ts';

/** The default UID of commands. */
const USER = 1234;

/** Jobs use this machine's network (PLUMPOS_NET=host), because its kernel may not support job networks. */
export class HomeRig implements AsyncDisposable {
  readonly folder: string;
  readonly cgroups: string;
  readonly state: string;
  #options = {};
  #holder: ChildProcess | undefined;
  #relay: ChildProcess | undefined;
  #agent: ChildProcess | undefined;

  private constructor() {
    this.folder = mkdtempSync('/tmp/plumpos-home-');
    chmodSync(this.folder, 0o755);
    this.cgroups = path.join(cgroup2(), path.basename(this.folder));
    this.state = this.path('state');
  }

  /**
   * @param settings the initial settings, as `plumpos ctl` would store them.
   * @param cpus gives the agent a balancer that sees this many CPUs. Without one, no job waits for a CPU.
   * @param homefs makes jobs use the files through a homefs server and client.
   */
  static async open(
    settings: Readonly<Record<string, unknown>> = {},
    cpus?: number,
    { homefs = false } = {},
  ): Promise<HomeRig> {
    const rig = new HomeRig();
    rig.#options = { cpus, homefs };
    for (const name of ['run', 'upper/plumpos', 'work', 'state', 'work-here'])
      mkdirSync(rig.path(name), { recursive: true });
    chmodSync(rig.path('work-here'), 0o777);
    await rig.#install();
    writeFileSync(path.join(rig.state, 'settings.json'), JSON.stringify(settings));
    await rig.#hold();
    await rig.#startRelay();
    await rig.startAgent();
    return rig;
  }

  path(name: string): string {
    return path.join(this.folder, name);
  }

  /** Wraps a command so that it runs in the member's mount and IPC namespaces. */
  inside(...argv: string[]): string[] {
    // nsenter's --wd is not used, because it resolves the directory outside the namespace.
    const enter = ['nsenter', '-t', String(this.#holder?.pid), '-m', '-i'];
    return [...enter, 'sh', '-c', 'cd "$0" && exec "$@"', this.path('work-here'), ...argv];
  }

  /** Runs a shell command on the member as an unprivileged user, in a writable directory. */
  async sh(command: string, { input = '' as string | Buffer, uid = USER } = {}): Promise<Ended> {
    return await endOf(this.start(command, uid), input);
  }

  /** Like {@link sh}, but does not wait. The PID is that of the shell, or of the program that it `exec`s. */
  start(command: string, uid = USER): ChildProcess {
    const [file, ...args] = this.inside(...asUser(uid, command));
    const PATH = '/usr/lib/plumpos:/usr/sbin:/usr/bin:/sbin:/bin';
    return spawn(file as string, args, { cwd: '/', env: { PATH, LANG: 'C.UTF-8', PLUMPOS_NET: 'host' } });
  }

  async startAgent(): Promise<void> {
    for (const name of ['agent.sock', 'run.sock']) rmSync(this.path(`run/${name}`), { force: true });
    const script = await bundledFixture('lone-agent');
    const options = JSON.stringify({ state: this.state, cgroups: this.cgroups, ...this.#options });
    const argv = [process.execPath, '--disable-warning=ExperimentalWarning', script, options];
    this.#agent = spawnTied(this.inside(...argv));
    while (!existsSync(this.path('run/run.sock'))) {
      if (this.#agent.exitCode !== null) throw new Error('the agent ended');
      await wait(20);
    }
  }

  /** Makes home end its jobs and refuse new ones, as it does when its service stops. */
  closeHome(): void {
    this.#agent?.kill('SIGUSR2');
  }

  async killAgent(): Promise<void> {
    await end(this.#agent, 'SIGKILL');
  }

  /** Installs the programs as on a member. The tools are bundled, because sources load slowly on an emulated PC. */
  async #install(): Promise<void> {
    const programs = this.path('upper/plumpos');
    // A sanitized shim needs a dynamic loader, which a job's PID 1 cannot reach on this member. JobRig sanitizes it.
    cpSync(await nativePrograms(SANITIZED.filter((name) => name !== 'shim')), programs, { recursive: true });
    const [node, script] = [this.path('tools/node'), this.path('tools/tools.cjs')];
    const tools = `#!/bin/sh\nexec ${node} --disable-warning=ExperimentalWarning ${script} "$@"\n`;
    mkdirSync(this.path('tools'));
    writeFileSync(node, '');
    cpSync(path.join(await bundledRuntime(), 'tools.cjs'), script);
    cpSync(path.join(await bundledRuntime(), 'web.cjs'), this.path('tools/web.cjs'));
    writeFileSync(path.join(programs, 'plumpos-tools'), tools, { mode: 0o755 });
  }

  async #hold(): Promise<void> {
    const script = [
      'mount --bind "$0/run" /run/plumpos',
      'mount -t overlay -o "lowerdir=/usr/lib,upperdir=$0/upper,workdir=$0/work" overlay /usr/lib',
      'mount --bind "$1" "$0/tools/node"',
      'touch /run/plumpos/overlay',
      'unshare --net=/run/plumpos/overlay true',
      'echo ready',
      'exec sleep infinity',
    ].join('\n');
    mkdirSync('/run/plumpos', { recursive: true });
    this.#holder = spawnTied(
      ['unshare', '--mount', '--ipc', 'sh', '-ec', script, this.folder, process.execPath],
      'pipe',
    );
    const [text] = (await once(this.#holder.stdout as NonNullable<ChildProcess['stdout']>, 'data')) as [Buffer];
    if (`${text}` !== 'ready\n') throw new Error(`failed to set up the mount namespace: ${text}`);
  }

  async #startRelay(): Promise<void> {
    this.#relay = spawnTied(this.inside('/usr/lib/plumpos/relay'));
    while (!existsSync(this.path('run/relay.sock'))) await wait(5);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await end(this.#agent, 'SIGTERM');
    await end(this.#relay, 'SIGKILL');
    await end(this.#holder, 'SIGKILL');
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Spawns a process that the kernel kills when this one exits. */
function spawnTied(command: readonly string[], stdout: 'inherit' | 'pipe' = 'inherit'): ChildProcess {
  const [file, ...args] = endsWithUs(command, 'KILL');
  return spawn(file, args, { stdio: ['ignore', stdout, 'inherit'] });
}

async function end(child: ChildProcess | undefined, signal: NodeJS.Signals): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  child.kill(signal);
  await once(child, 'exit');
}

/** Returns the mount point of cgroup v2. */
function cgroup2(): string {
  const found = readMounts().find(({ type }) => type === 'cgroup2')?.path;
  if (!found) throw new Error('this machine has no cgroup2');
  return found;
}
