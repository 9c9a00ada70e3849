// Two nodes in namespaces, with the real agent: `old` has the 32-bit engine and C programs, and `new` has Node.js.
// A veth pair stands in for WireGuard. Jobs run only at home.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { readMounts } from '#runtime/system/linux/files/mount-table.ts';
import { encodeJoinCode } from '#runtime/common/model/join-code.ts';
import { engineProgram, programs32 } from './engine.ts';
import { Lan, type LanHost } from '../network/lan.ts';
import { bundledRuntime, nativePrograms } from './member-programs.ts';
import { asUser, type Ended, endOf } from '../jobs/room-command.ts';
import { testTools } from '../common/test-tools.ts';

type Name = 'old' | 'new';

const MEMBER = path.resolve(import.meta.dirname, '../../fixtures/engine/member');
const LIB = '/usr/lib/plumpos';
const NODE = `${LIB}/node --disable-warning=ExperimentalWarning`;
const POLL_INTERVAL_MS = 200;
/** Generous, because the agents may run in an emulated PC. */
const TIMEOUT_MS = 240_000;
/** Both ends of the pair have this address and no ARP, so that they carry IP packets as a tunnel does. */
const TUNNEL = 'address 02:00:00:00:00:09';

const STAND_INS = {
  wg: 'exit 0',
  modprobe: 'exit 0',
  ip: `[ "$*" = 'link add plump0 type wireguard' ] && set -- link set tunnel arp off name plump0
PATH=/usr/sbin:/usr/bin:/sbin:/bin exec ip "$@"`,
};

export class MixedPair implements AsyncDisposable {
  /** A temporary directory that both nodes see. */
  readonly directory = mkdtempSync('/tmp/plumpos-pair-');
  readonly #cgroup = path.join(readMounts().find(({ type }) => type === 'cgroup2')?.path ?? '', this.#name());
  readonly #lan: Lan;
  readonly #nodes = new Map<Name, ChildProcess>();
  /** What both agents have logged. */
  log = '';

  private constructor(lan: Lan) {
    this.#lan = lan;
    chmodSync(this.directory, 0o755);
  }

  static async start(): Promise<MixedPair> {
    const pair = new MixedPair(await Lan.make());
    const [old, recent] = [pair.#lan.host('old'), pair.#lan.host('new')];
    const peer = `peer name tunnel ${TUNNEL} netns ${recent.namespace.path}`;
    await old.run('ip', `link add tunnel ${TUNNEL} type veth ${peer}`.split(' '));
    await pair.#boot('old', old, await programs32(), (file) => `${LIB}/engine ${LIB}/${file}.qbc`);
    await pair.#boot(
      'new',
      recent,
      [await bundledRuntime(), await nativePrograms()],
      (file) => `${NODE} ${LIB}/${file}.cjs`,
    );
    return pair;
  }

  /** Runs a shell command on a node. Jobs use the node's network. */
  sh(name: Name, command: string, { uid = 0, input = '' } = {}): Promise<Ended> {
    const pid = this.#nodes.get(name)?.pid;
    const enter = ['-t', `${pid}`, '-m', '-n', '-u', `--pid=/proc/${pid}/ns/pid_for_children`];
    const env = { PATH: `${LIB}:/usr/sbin:/usr/bin:/sbin:/bin`, PLUMPOS_NET: 'host' };
    return endOf(spawn('nsenter', [...enter, ...asUser(uid, command)], { cwd: '/', env }), input);
  }

  /** Repeats a command until its output matches. */
  async until(name: Name, command: string, pattern: RegExp): Promise<string> {
    for (const deadline = performance.now() + TIMEOUT_MS; ; ) {
      if (this.#nodes.get(name)?.exitCode !== null) throw new Error(`the agent of ${name} has exited:\n${this.log}`);
      const out = String((await this.sh(name, command)).stdout);
      if (pattern.test(out)) return out;
      if (performance.now() > deadline) throw new Error(`${command} on ${name} still prints:\n${out}\n${this.log}`);
      await wait(POLL_INTERVAL_MS);
    }
  }

  /** Stops an agent as a shutdown does, and returns its exit status. */
  async stop(name: Name): Promise<unknown> {
    const exited = once(this.#nodes.get(name) as ChildProcess, 'exit');
    await this.sh(name, 'kill "$(cat /run/plumpos/agent.pid)"');
    return (await exited)[0];
  }

  #name(): string {
    return path.basename(this.directory);
  }

  async #boot(
    name: Name,
    host: LanHost,
    programs: readonly string[],
    command: (file: string) => string,
  ): Promise<void> {
    const directory = path.join(this.directory, name);
    const lib = path.join(directory, 'upper/plumpos');
    for (const source of programs) cpSync(source, lib, { recursive: true });
    chmodSync(lib, 0o755);
    if (name === 'new') {
      cpSync(process.execPath, path.join(lib, 'node'));
      cpSync(await engineProgram(), path.join(lib, 'engine'));
    }
    const nft = (await testTools('vm')).command('nft');
    const scripts = {
      ...STAND_INS,
      nft: `exec ${[nft.file, ...nft.args].join(' ')} "$@"`,
      'start-agent': `exec ${command('agent')}`,
      'plumpos-tools': `exec ${command('tools')} "$@"`,
    };
    for (const [file, text] of Object.entries(scripts))
      writeFileSync(path.join(lib, file), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

    const addresses = [`eth0:10.9.0.${this.#nodes.size + 1}/24`];
    const join = encodeJoinCode(new Uint8Array(32).fill(7));
    const config = { format: 1, image: name, version: '7', addresses, noDhcp: true, role: 'single', debug: false };
    mkdirSync(path.join(directory, 'run/plumpos'), { recursive: true });
    writeFileSync(path.join(directory, 'run/plumpos/config.json'), JSON.stringify({ ...config, join, hostname: name }));
    mkdirSync(path.join(this.#cgroup, name), { recursive: true });
    await host.plug('eth0', 0);

    const unshare = ['unshare', '--mount-proc', '--pid', '--uts', '--fork', '--kill-child'];
    const [file, ...args] = endsWithUs([...unshare, MEMBER, directory, `${this.#name()}/${name}`], 'KILL');
    const child = host.namespace.run(() => spawn(file, args, { stdio: ['ignore', 'ignore', 'pipe'] }));
    child.stderr.setEncoding('utf8').on('data', (text: string) => void (this.log += `${name}: ${text}`));
    this.#nodes.set(name, child);
    // Commands must not enter the namespaces before those are set up.
    while (!existsSync(path.join(directory, 'run/plumpos/agent.pid'))) {
      if (child.exitCode !== null) throw new Error(`${name} did not start:\n${this.log}`);
      await wait(POLL_INTERVAL_MS);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#nodes.values()) if (child.kill('SIGKILL')) await once(child, 'close');
    await this.#lan[Symbol.asyncDispose]();
    for (const cgroup of globSync(`${this.#cgroup}/**/cgroup.procs`).toSorted((a, b) => b.length - a.length))
      rmdirSync(path.dirname(cgroup));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
