// Collects the bug report of `plumpos status --report` and writes it.
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fchownSync,
  lstatSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { writeError } from '../../../common/base/write-error.ts';
import type { Io } from '../../../common/cli/verb.ts';
import type { AgentClient } from '../../client/agent-client.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { runCommand } from '../../../system/linux/process/run-command.ts';
import { PROTOCOL } from '../../../common/model/member/member.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { PATHS } from '../../../common/model/paths.ts';
import {
  eventEntry,
  hardwareEntries,
  logEntry,
  memberEntries,
  settingsEntry,
  statusEntry,
} from '../../../common/model/member/report-fields.ts';

const MAX_LOG_LINES = 2000;

export interface ReportSources {
  readonly agent: Pick<AgentClient, 'status' | 'nodes' | 'events' | 'hardware'> & {
    readonly jobs: Pick<AgentClient['jobs'], 'settings'>;
  };
  readonly version: string;
  readonly readLog: () => Promise<string>;
}

/** A part that cannot be read is left out with a notice, because a report is needed most when the agent is down. */
export async function writeReport(file: string, { agent, version, readLog }: ReportSources, io: Io): Promise<void> {
  if (existsSync(file) && !lstatSync(file).isFile())
    throw new PlumpError('PLUMP_USAGE', `cannot write the report to ${file}: it is not a regular file`);
  const missing = new Map<string, string>();
  const part = <T>(name: string, read: () => Promise<T>) =>
    read().catch((error: unknown) => void missing.set(name, messageOf(error)));
  const logEntries = async () =>
    (await readLog())
      .split('\n')
      .slice(-MAX_LOG_LINES)
      .flatMap((line) => logEntry(line) ?? []);
  const hardware = async () => {
    const nodes = await agent.hardware({ withReport: true });
    for (const { name, error } of nodes)
      if (error !== undefined) missing.set(withoutControls(`the hardware of ${name}`), withoutControls(error));
    return hardwareEntries(nodes);
  };
  const report = {
    format: 1,
    time: new Date().toISOString(),
    versions: {
      plumpos: version,
      protocol: PROTOCOL,
      system: /^PRETTY_NAME="(.*)"$/m.exec(readText('/etc/os-release'))?.[1],
      kernel: os.release(),
      machine: os.machine(),
    },
    status: await part('status', async () => statusEntry({ ...(await agent.status()) })),
    settings: await part('settings', async () => settingsEntry(await agent.jobs.settings())),
    members: await part('members', async () => memberEntries(await agent.nodes())),
    events: await part('events', async () => (await agent.events()).map((event) => eventEntry({ ...event }))),
    log: await part('log', logEntries),
    hardware: await part('hardware', hardware),
    missing: [...missing.keys()],
  };
  writePrivately(file, `${JSON.stringify(report, null, 1)}\n`, io.env);
  for (const [reason, parts] of Map.groupBy(missing, ([, why]) => why))
    io.err(`the report lacks ${parts.map(([name]) => name).join(', ')}: ${reason}`);
  io.err(`wrote ${file}. It has host names, LAN and MAC addresses, but no key, command lines or environments.`);
}

/** A node and a head without systemd log to a file. */
export async function readAgentLog(): Promise<string> {
  const file = `${PATHS.run}/agent.log`;
  if (process.getuid?.() !== 0) throw new PlumpError('PLUMP_DENIED', 'only root can read it');
  if (existsSync(file)) return readFileSync(file, 'utf8');
  return await runCommand('journalctl', ['-u', 'plumpos.service', '-o', 'cat', '-n', `${MAX_LOG_LINES}`, '--no-pager']);
}

/** A new file replaces the old one, whose mode and readers it must not inherit. It belongs to the caller of sudo. */
function writePrivately(file: string, text: string, env: Io['env']): void {
  const temporary = path.join(path.dirname(file), `.plumpos-report-${randomUUID()}`);
  const [uid, gid] = [Number(env['SUDO_UID']), Number(env['SUDO_GID'])];
  try {
    const fd = openSync(temporary, 'wx', 0o600);
    try {
      writeFileSync(fd, text);
      if (process.getuid?.() === 0 && uid > 0 && gid >= 0) giveAway(fd, uid, gid);
    } finally {
      closeSync(fd);
    }
    renameSync(temporary, file);
  } catch (cause) {
    if (existsSync(temporary)) rmSync(temporary);
    throw writeError('the report', path.dirname(file), cause);
  }
}

function giveAway(fd: number, uid: number, gid: number): void {
  try {
    fchownSync(fd, uid, gid);
  } catch {
    // The file system of a USB stick has no owners.
  }
}
