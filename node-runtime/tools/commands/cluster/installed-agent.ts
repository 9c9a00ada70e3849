// Asks a head's installed agent, which may be of another release, whether stopping it would end any job.
import { globSync, readFileSync } from 'node:fs';
import { textOf } from '../../../common/base/byte-text.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { agentIsOfOtherRelease, jobsOfAnyRelease } from '../../client/agent-client.ts';
import type { InstalledAgent } from '../../head/head-upgrade.ts';
import { processState } from '../../../system/linux/process/process-state.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { shownCommand } from '../../../common/model/job/job-label.ts';

const MAX_LISTED = 20;
const MAX_COMMAND_LENGTH = 60;

/** The part of a journal file that every release writes. */
interface JournalEntry {
  readonly job: {
    readonly deputy: { readonly pid: number; readonly start: string };
    readonly spec: { readonly argv: readonly string[] };
    readonly end?: unknown;
  };
}

/** @param retry the end of the hint, which says what to do once the jobs are gone */
export function installedAgent(action: 'upgrade' | 'remove' | 'change the key of', retry: string): InstalledAgent {
  return { checkIdle: () => checkIdle(action, retry), isOfOtherRelease: agentIsOfOtherRelease };
}

async function checkIdle(action: string, retry: string): Promise<void> {
  const active = await listFromAgent().catch((error: unknown) => {
    // PLUMP_REFUSED: the agent is in no cluster, so it does not manage jobs.
    if (hasCode(error, 'PLUMP_NO_AGENT') || hasCode(error, 'PLUMP_REFUSED')) return listFromJournal();
    throw error;
  });
  if (active.length === 0) return;
  const more = active.length > MAX_LISTED ? [`and ${active.length - MAX_LISTED} more`] : [];
  throw new PlumpError('PLUMP_BUSY', `cannot ${action} this head while jobs run; nothing was changed`, {
    hint: [
      ...active.slice(0, MAX_LISTED),
      ...more,
      `wait for the jobs or end them, send guests away with 'sudo plumpos ctl expel', ${retry}`,
    ].join('\n  '),
  });
}

async function listFromAgent(): Promise<string[]> {
  const jobs = jobsOfAnyRelease();
  const [own, guests] = [await jobs.list(), await jobs.guests()];
  return [
    ...own.map(({ pid, state, host, ...job }) => {
      const where = state === 'queued' ? '' : ` on ${host}`;
      return `job ${pid} (${state}${where}): ${shorten(shownCommand(job))}`;
    }),
    ...guests.map(({ id, home, command }) => `guest ${id} from ${home}: ${shorten(command)}`),
  ];
}

/** Jobs and guests outlive an agent that crashed. A job is alive as long as its deputy is. */
function listFromJournal(): string[] {
  const own = globSync(`${PATHS.headState}/jobs/*.json`).flatMap((file) => {
    const job = readJournalEntry(file)?.job;
    if (job === undefined || job.end !== undefined) return [];
    const { pid, start } = job.deputy;
    return processState(pid)?.start === start ? [`job ${pid}: ${shorten(textOf(job.spec.argv.join(' ')))}`] : [];
  });
  const hosts = globSync(`${PATHS.jobCgroups}/cgroup.events`).some((file) =>
    readFileSync(file, 'utf8').includes('populated 1'),
  );
  return own.length === 0 && hosts ? [`guests: processes below ${PATHS.jobCgroups}`] : own;
}

function readJournalEntry(file: string): JournalEntry | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as JournalEntry;
  } catch {
    // A power cut can truncate an entry, and the agent ignores such a file, too.
    return undefined;
  }
}

/** Commands come from other users, so their control characters must not reach root's terminal. */
function shorten(command: string): string {
  return withoutControls(command.slice(0, MAX_COMMAND_LENGTH));
}

function hasCode(error: unknown, code: PlumpError['code']): boolean {
  return error instanceof PlumpError && error.code === code;
}
