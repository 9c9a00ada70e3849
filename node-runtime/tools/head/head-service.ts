// Keeps a head's agent and relay running: with systemd units, or with a shell loop where there is no systemd.
import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { LEAVE_TIMES } from '../../common/model/member/leave-times.ts';
import { PATHS } from '../../common/model/paths.ts';
import { runCommand } from '../../system/linux/process/run-command.ts';
import { HEAD_TREE } from './head-tree.ts';
import { isEdited, isMasked, writeUnit } from './unit-file.ts';
import { systemClock } from '../../common/base/clock.ts';
import { pollUntil } from '../../common/base/poll-until.ts';
import { readText } from '../../system/linux/files/read-text.ts';

const UNITS = '/etc/systemd/system';
const WANTS = ['multi-user', 'sleep'].map((target) => `/etc/systemd/system/${target}.target.wants`);
const SEARCH_PATH = `${HEAD_TREE}/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;
/**
 * V8's compilers save CPU time on each job, and cost about 35 MB. A PC with less memory than this does without them.
 * That includes the lab's emulated PCs, where they cost more CPU time than they save.
 * rootfs/root/usr/lib/plumpos/boot/agent has the same rule for a node.
 */
const MIN_BYTES_FOR_COMPILERS = 2 * 2 ** 30;
const INTERPRETED = ['--no-opt', '--no-maglev', '--no-sparkplug', '--single-threaded'];
/** On a PC with much memory, V8 would let the garbage of a long batch grow to several times the live heap. */
const SMALL_HEAP = ['--max-semi-space-size=8', '--heap-growing-percent=25'];
/** Without this flag, the first TLS connection parses all of Node.js's root certificates, none of which is needed. */
const NO_ROOT_CERTIFICATES = '--use-openssl-ca';
const AGENT = [
  `${HEAD_TREE}/bin/node`,
  ...(os.totalmem() < MIN_BYTES_FOR_COMPILERS ? INTERPRETED : []),
  ...SMALL_HEAP,
  NO_ROOT_CERTIFICATES,
  '--disable-warning=ExperimentalWarning',
  `${HEAD_TREE}/agent.cjs`,
  '--head',
];
const RELAY = [`${HEAD_TREE}/bin/relay`];

/** What the PC's owner has chosen for the service. */
export interface ServiceState {
  readonly isEnabled: boolean;
  readonly isStarted: boolean;
}

export interface RemovalOptions {
  readonly keepsMasks?: boolean;
  readonly keepsRunning?: boolean;
}

/** Supervises the agent and the relay separately, so that job streams keep flowing while the agent restarts. */
export interface HeadService {
  readonly kind: 'systemd' | 'daemon';
  /** Writes the units. Returns the directories that enabling them creates, which the caller removes later. */
  install(options: { readonly keepsEdits: boolean }, say: (line: string) => void): Promise<string[]>;
  state(): Promise<ServiceState>;
  /** Whether the agent runs, or is about to be started or restarted. Any user may ask. */
  isComing(): Promise<boolean>;
  isInstalled(): boolean;
  isMasked(): boolean;
  enable(): Promise<void>;
  /** Starts whichever is not running, as a plain daemon needs after a reboot. Returns false if both were running. */
  start(): Promise<boolean>;
  /** Stops the agent, which leaves the cluster in order, and then the relay. */
  stop(): Promise<void>;
  /** Stops both and removes what starts them. */
  remove(options: RemovalOptions): Promise<void>;
}

/** Returns the systemd service if systemd runs, and a plain daemon otherwise. */
export function headService(): HeadService {
  return existsSync('/run/systemd/system') ? SYSTEMD : daemon();
}

/**
 * The agent and the relay have a top-level slice, because they must stay responsive on a machine that is fully loaded.
 * The kernel honours MemoryMin only as far as every ancestor cgroup has it, too.
 */
const SLICE = `[Unit]
Description=PlumpOS: agent and relay

[Slice]
CPUWeight=1000
MemoryMin=64M
`;

/**
 * After=docker.service lets containers that need UDP port 1900 exclusively bind it first.
 * Delegate and KillMode let jobs run in their own cgroups and outlive the agent.
 * ExecStop sends SIGHUP on `systemctl restart`, so that the agent hands its jobs over to the next one. On a stop or a
 * shutdown the agent gets SIGTERM and leaves the cluster in order.
 */
const AGENT_UNIT = `[Unit]
Description=PlumpOS: this machine is a member of a cluster
Documentation=man:plumpos(1)
After=network.target docker.service plumpos-relay.service
Wants=plumpos-relay.service

[Service]
ExecStart=${AGENT.join(' ')}
Environment=PATH=${SEARCH_PATH}
ExecStop=/bin/sh -c 'systemctl list-jobs --no-legend plumpos.service | grep -qw restart && kill -HUP $MAINPID; :'
Restart=always
RestartSec=1
Delegate=yes
KillMode=process
OOMScoreAdjust=-1000
Slice=plumpos.slice
MemoryMin=64M
TimeoutStopSec=${LEAVE_TIMES.killed / 1000}

[Install]
WantedBy=multi-user.target
`;

const RELAY_UNIT = `[Unit]
Description=PlumpOS: relay for the input and output of jobs

[Service]
ExecStart=${RELAY.join(' ')}
Restart=always
RestartSec=1
OOMScoreAdjust=-1000
Slice=plumpos.slice
`;

/** Linux cannot suspend a task that waits for homefs once it has frozen the client, so the jobs are frozen first. */
const SLEEP_UNIT = `[Unit]
Description=PlumpOS: jobs pause while this machine sleeps
Before=sleep.target
StopWhenUnneeded=yes
ConditionPathExists=${PATHS.jobCgroups}

[Service]
Type=oneshot
RemainAfterExit=yes
WorkingDirectory=${PATHS.jobCgroups}
ExecStart=-/usr/bin/timeout 10 sh -c 'echo 1 >cgroup.freeze; until grep -qx "frozen 1" cgroup.events; do sleep 0.1; done'
ExecStopPost=/bin/sh -c 'echo 0 >cgroup.freeze'

[Install]
WantedBy=sleep.target
`;

const SLEEP = 'plumpos-sleep.service';
const UNIT_FILES = {
  'plumpos.slice': SLICE,
  'plumpos-relay.service': RELAY_UNIT,
  'plumpos.service': AGENT_UNIT,
  [SLEEP]: SLEEP_UNIT,
};

const systemctl = (...args: string[]) => runCommand('systemctl', args, { timeoutMs: LEAVE_TIMES.asked });
const unit = (name: string) => path.join(UNITS, name);

const SYSTEMD: HeadService = {
  kind: 'systemd',
  async install({ keepsEdits }, say) {
    const created = WANTS.filter((directory) => !existsSync(directory));
    for (const [name, text] of Object.entries(UNIT_FILES)) {
      if (!keepsEdits || !isEdited(unit(name))) writeUnit(unit(name), text);
      else if (!isMasked(unit(name))) say(`keeping ${unit(name)}, which has been edited`);
    }
    await systemctl('daemon-reload');
    if (!isMasked(unit(SLEEP))) await systemctl('enable', '--quiet', SLEEP);
    return created;
  },
  async state() {
    const property = async (name: string) => (await systemctl('show', '--value', '-p', name, 'plumpos.service')).trim();
    const isEnabled = !/^(disabled|masked)/.test(await property('UnitFileState'));
    const active = await property('ActiveState');
    // An upgrade may repair an enabled service that has failed, unless that was a stop which timed out.
    const hasCrashed = async () => isEnabled && (await property('Result')) !== 'timeout';
    const isStarted = active === 'failed' ? await hasCrashed() : !['inactive', 'deactivating'].includes(active);
    return { isEnabled, isStarted };
  },
  async isComing() {
    if (!SYSTEMD.isInstalled()) return false;
    const shown = await systemctl('show', '-p', 'ActiveState', '-p', 'Job', 'plumpos.service').catch(() => '');
    // An agent that stops removes its socket, and one that restarts leaves it.
    if (shown.includes('=deactivating')) return existsSync(PATHS.agentSocket);
    return /^ActiveState=(active|activating)$|^Job=\d/m.test(shown);
  },
  isInstalled: () => existsSync(unit('plumpos.service')),
  isMasked: () => Object.keys(UNIT_FILES).some((name) => isMasked(unit(name))),
  enable: async () => void (await systemctl('enable', '--quiet', 'plumpos.service')),
  async start() {
    const wasActive = await systemctl('is-active', '--quiet', 'plumpos.service').then(
      () => true,
      () => false,
    );
    await systemctl('start', '--no-block', 'plumpos-relay.service', 'plumpos.service');
    return !wasActive;
  },
  async stop() {
    for (const name of ['plumpos.service', 'plumpos-relay.service'])
      if (existsSync(unit(name))) await systemctl('stop', name);
  },
  async remove({ keepsMasks, keepsRunning }) {
    const names = Object.keys(UNIT_FILES).filter((name) => existsSync(unit(name)));
    // Each unit is handled separately, so that a removal that failed halfway can be repeated.
    if (names.includes('plumpos.service'))
      await systemctl('disable', '--quiet', ...(keepsRunning ? [] : ['--now']), 'plumpos.service');
    if (names.includes(SLEEP)) await systemctl('disable', '--quiet', SLEEP);
    if (!keepsRunning) for (const name of names) await systemctl('stop', name);
    for (const file of Object.keys(UNIT_FILES).map(unit))
      if (!keepsMasks || !isMasked(file)) rmSync(file, { force: true });
    await systemctl('daemon-reload');
    await systemctl('reset-failed', 'plumpos.service', 'plumpos-relay.service').catch(() => {});
  },
};

function daemon(): HeadService {
  const relay = restartLoop('relay', RELAY);
  const agent = restartLoop('agent', AGENT);
  const stop = async () => {
    await agent.stop();
    await relay.stop();
  };
  return {
    kind: 'daemon',
    install: async () => [],
    state: async () => ({ isEnabled: true, isStarted: agent.isActive() }),
    isComing: async () => agent.isActive() || (existsSync(PATHS.agentSocket) && agent.isHidden()),
    isInstalled: () => true,
    isMasked: () => false,
    enable: async () => {},
    async start() {
      const stopped = [relay, agent].filter((program) => !program.isActive());
      for (const program of stopped) program.start();
      return stopped.length > 0;
    },
    stop,
    remove: async ({ keepsRunning }) => (keepsRunning ? undefined : await stop()),
  };
}

/** A shell loop, in its own session, that restarts a program whenever it exits. */
function restartLoop(name: string, command: readonly string[]) {
  const file = path.join(PATHS.run, `${name}.pid`);
  return {
    isActive: () => runningLoop(file) !== undefined,
    /** With hidepid, other users cannot see the loop, but they learn that its PID exists. */
    isHidden() {
      const pid = Number(readText(file));
      try {
        process.kill(pid, 0);
        return false;
      } catch (error) {
        return (error as NodeJS.ErrnoException).code === 'EPERM' && readText(`/proc/${pid}/cmdline`) === '';
      }
    },
    start() {
      const log = openSync(path.join(PATHS.run, `${name}.log`), 'a', 0o600);
      const text = `trap 'kill $child; wait $child; exit' TERM; while :; do "$@" & child=$!; wait $child; sleep 1; done`;
      const child = spawn('/bin/sh', ['-c', text, 'plumpos', ...command], {
        detached: true,
        stdio: ['ignore', log, log],
        cwd: '/',
        env: { PATH: SEARCH_PATH },
      });
      closeSync(log);
      child.unref();
      writeFileSync(file, `${child.pid}\n`);
    },
    async stop() {
      const pid = runningLoop(file);
      if (pid === undefined) return;
      process.kill(pid, 'SIGTERM');
      await pollUntil(() => !isRunning(pid), { clock: systemClock(), intervalMs: 100, timeoutMs: LEAVE_TIMES.killed });
      if (isRunning(pid)) process.kill(-pid, 'SIGKILL');
    },
  };
}

/** Returns the pid in the file, unless another process has reused it. */
function runningLoop(file: string): number | undefined {
  try {
    const pid = Number(readFileSync(file, 'latin1'));
    return readFileSync(`/proc/${pid}/cmdline`, 'latin1').includes(HEAD_TREE) ? pid : undefined;
  } catch {
    return undefined;
  }
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'latin1'));
  } catch {
    return false;
  }
}
