// Starts one machine of the native lab: processes of this kernel in namespaces of their own.

import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type Duplex, PassThrough } from 'node:stream';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { endsWithUs } from '../../host/ends-with-us.ts';
import { Channel } from '../channel.ts';
import { ConsoleTail } from '../console-tail.ts';
import type { Pc, VmExit } from '../types.ts';
import type { LabCgroup } from './lab-cgroups.ts';

export interface ContainerSpec {
  /** Selects the script guest/KIND-init. */
  readonly kind: 'node' | 'head' | 'room';
  readonly name: string;
  /** The directory that the machine sees as /run/plumpos-lab. */
  readonly files: string;
  /** The squashfs files and directories of its root, the lowest first. */
  readonly layers: readonly string[];
  /** What it reads in /proc/cmdline. */
  readonly append: string;
  readonly nics: readonly { readonly mac: string; readonly mtu: number }[];
  /** The PID of a process in the network namespace where the cables of its NICs end. */
  readonly switchPid?: number;
  /** The CPUs of this machine that it runs on. */
  readonly cpus: readonly number[];
  /** The container takes it over. */
  readonly cgroup: LabCgroup;
}

/** The capabilities that act on the whole kernel instead of on a namespace. */
const DROPPED_CAPABILITIES = `sys_time sys_module sys_boot sys_rawio sys_pacct sys_tty_config syslog wake_alarm
  block_suspend audit_control audit_read mac_admin mac_override`.split(/\s+/);

/** Moves the shell into the cgroups up to `--`, and runs the rest of its arguments. */
const JOIN_CGROUPS = 'while [ "$1" != -- ]; do echo 0 >"$1/cgroup.procs" || exit; shift; done; shift; exec "$@"';
const START_TIMEOUT_MS = 120_000;

/**
 * Returns when the machine's NICs exist and it runs commands. It ends on disposal, and with this process.
 * @throws PlumpError PLUMP_LAB with the output of its start script
 */
export async function startContainer(spec: ContainerSpec, signal: AbortSignal): Promise<Pc> {
  await using stack = new AsyncDisposableStack();
  stack.use(spec.cgroup);
  const command = commandOf(spec);
  const [file, ...args] = endsWithUs(command, 'KILL');
  const cables = openSync(spec.switchPid === undefined ? '/dev/null' : `/proc/${spec.switchPid}/ns/net`, 'r');
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root' };
  const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe', 'pipe', cables], env, cwd: '/', detached: true });
  closeSync(cables);
  const poweredOn = performance.now();
  const output = new PassThrough();
  for (const stream of [child.stdout, child.stderr]) stream?.pipe(output, { end: false });
  const console = new ConsoleTail(output, new PassThrough().resume());
  const exited = new Promise<VmExit>((resolve) => {
    child.once('error', (error) => resolve({ code: 127, signal: null, stderr: error.message }));
    child.once('close', (code, ended) => resolve({ code, signal: ended, stderr: console.lines.join('\n') }));
  });
  stack.defer(() => void child.kill('SIGKILL'));
  const channel = stack.use(new Channel(child.stdio[3] as Duplex));
  try {
    await channel.ready(AbortSignal.any([signal, AbortSignal.timeout(START_TIMEOUT_MS)]));
  } catch (cause) {
    signal.throwIfAborted();
    await stack.disposeAsync();
    throw new PlumpError('PLUMP_LAB', `${spec.name} failed to start: ${(await exited).stderr}`, { cause });
  }
  const owned = stack.move();
  const pid = Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'latin1'));
  const pc = { spec, pid, console, channel, exited, poweredOn, command };
  return { ...pc, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

function commandOf({ kind, name, files, layers, append, nics, cpus, cgroup }: ContainerSpec): string[] {
  const namespaces = [
    '--mount',
    '--net',
    '--pid',
    '--uts',
    '--ipc',
    '--time',
    `--boottime=${-Math.floor(os.uptime())}`,
  ];
  const cables = nics.map(({ mac, mtu }) => `${mac},${mtu}`).join(' ');
  return [
    ['unshare', ...namespaces, '--fork', '--kill-child'],
    ['sh', '-c', JOIN_CGROUPS, 'sh', ...cgroup.directories, '--'],
    ['unshare', '--cgroup'],
    ['taskset', '--cpu-list', cpus.join()],
    ['setpriv', `--bounding-set=${DROPPED_CAPABILITIES.map((capability) => `-${capability}`).join()}`],
    ['sh', path.join(import.meta.dirname, 'guest/start'), kind, name, files, append, cables, ...layers],
  ].flat();
}
