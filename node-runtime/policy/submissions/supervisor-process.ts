// Starts a user's supervisor with only her rights, and ends all supervisors.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmdirSync, writeFileSync } from 'node:fs';
import type { Clock } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { pollUntil } from '../../common/base/poll-until.ts';
import type { FileLock } from '../../system/linux/files/file-lock.ts';
import { LOG_GATE, PLUMPOS } from '../../system/linux/process/native-program.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import { INTERNAL_COMMANDS } from '../../common/model/job/submission.ts';

const CGROUP = '/sys/fs/cgroup/plumpos-submissions';
/** The supervisor must inherit neither the agent's protection from the OOM killer nor its CPU weight. */
const LEAVE_AGENT = 'echo 0 >/proc/self/oom_score_adj; mkdir -p "$0" && echo 0 >"$0/cgroup.procs"; exec "$@"';
const MAX_ERROR_LENGTH = 1000;

/**
 * Resolves when the supervisor has exited. It outlives a restart of the agent, and keeps the lock as its stdin.
 * @throws PlumpError PLUMP_TOOL with the end of its stderr if it fails
 */
export async function runSupervisor(uid: number, gid: number, lock: FileLock): Promise<void> {
  const asUser = ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--init-groups', '--inh-caps=-all'];
  const command = [LOG_GATE, `${uid}`, `${gid}`, ...asUser, PLUMPOS, INTERNAL_COMMANDS.supervisor];
  const child = spawn('/bin/sh', ['-c', LEAVE_AGENT, CGROUP, ...command], {
    detached: true,
    stdio: [lock.fd, 'ignore', 'pipe'],
    cwd: '/',
    env: { PATH: process.env['PATH'] },
  });
  let errors = '';
  child.stderr?.on('data', (bytes: Buffer) => (errors = (errors + bytes.toString()).slice(-MAX_ERROR_LENGTH)));
  const [status, signal] = (await once(child, 'close')) as [number | null, string | null];
  if (status !== 0) throw new PlumpError('PLUMP_TOOL', `it ended with ${status ?? signal}: ${errors.trim()}`);
}

/** Kills the supervisors and their children. Their next start recovers as it does after a power cut. */
export async function killSupervisors(clock: Clock): Promise<void> {
  if (!existsSync(`${CGROUP}/cgroup.kill`)) return;
  writeFileSync(`${CGROUP}/cgroup.kill`, '1');
  const isEmpty = () => /^populated 0$/m.test(readText(`${CGROUP}/cgroup.events`));
  if (await pollUntil(isEmpty, { clock, intervalMs: 20, timeoutMs: 2000 })) rmdirSync(CGROUP);
}
