// `plumpos ps` lists the caller's jobs or this member's guests.
import pLimit from 'p-limit';
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT, messageOf } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { HostedView, JobView, QueueView, WhyView } from '../../../common/model/job/job.ts';
import type { ProcessView } from '../../../common/model/job/process.ts';
import { bytesText } from '../../../common/terminal/bytes.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { shownCommand } from '../../../common/model/job/job-label.ts';

const MAX_CONCURRENT_QUERIES = 16;
/** The ps(1) options that openMosix's mps accepted. They are ignored. */
const PS_LETTERS = /^-?[aAcefjlmuvwx]+$/;

export const psVerb = defineVerb({
  name: 'ps',
  aliases: ['mps'],
  group: 'Jobs',
  summary: 'list your jobs and their hosts (root sees all jobs)',
  details: `PID is the PID at home, which the program also sees as its own. NMIGS counts migrations. --why inspects
each job now; docs/reference/troubleshooting.md and docs/reference/what-can-migrate.md explain the reasons.
Arguments of ps(1) such as aux and -ef are accepted and ignored.`,
  rewrite: (args) => args.filter((arg) => !PS_LETTERS.test(arg)),
  examples: ['plumpos ps', 'plumpos ps --all --why', 'plumpos ps --guests --json'],
  options: {
    all: { type: 'flag', help: 'also list your ordinary processes, with the state plain' },
    guests: { type: 'flag', help: 'list the guests on this member and their homes' },
    why: { type: 'flag', help: 'show why jobs cannot move' },
    json: { type: 'flag', help: 'print all fields as one JSON array' },
  },
  run: async ({ values, io }) => {
    const { jobs } = agentClient();
    if (values.guests) {
      const guests = await jobs.guests();
      io.out(values.json ? `${JSON.stringify(guests)}\n` : guestsText(guests));
      return EXIT.done;
    }
    const plain = values.all ? (await jobs.processes()).filter(({ pid }) => pid !== process.pid) : [];
    const all = [...(await jobs.list()), ...plain];
    if (!values.why) {
      io.out(values.json ? `${JSON.stringify(all)}\n` : jobsText(all));
      if (!values.json && io.terminal && all.some(({ state }) => state === 'queued'))
        io.err(queueText(await jobs.queue()));
      return EXIT.done;
    }
    const rows = await pLimit(MAX_CONCURRENT_QUERIES).map(all, async (job) => {
      const asReason = (error: unknown): WhyView => ({ reasons: [messageOf(error)], members: [] });
      const { reasons, ...more } = await jobs.why(job.pid).catch(asReason);
      return { ...more, ...job, why: reasons };
    });
    io.out(values.json ? `${JSON.stringify(rows)}\n` : whyText(rows));
    return EXIT.done;
  },
});

/** Returns the table of jobs. `use` adds their current CPU percentage. */
export function jobsText(jobs: readonly (JobView | ProcessView)[], { use = false } = {}): string {
  const rows = jobs.map((job) => [
    String(job.pid),
    job.host || '-',
    job.state,
    ...(use ? [String(('cpuPercent' in job ? job.cpuPercent : undefined) ?? '-')] : []),
    cpuText(job.cpuMs),
    memoryText(job),
    startText(job.started),
    String(job.moves),
    commandText(shownCommand(job)),
  ]);
  const titles = ['PID', 'HOST', 'STATE', ...(use ? ['%CPU'] : []), 'CPU', 'MEMORY', 'STARTED', 'NMIGS', 'COMMAND'];
  return tableText([titles, ...rows]);
}

/** Summarises the queue, which may also hold jobs of other users. */
function queueText({ length, running, jobs }: QueueView): string {
  const others = length > jobs.length ? ` (${length - jobs.length} of other users)` : '';
  return `this home has ${running} running and ${length} queued${others}; 'plumpos run --now' skips the wait for a CPU`;
}

/** A job with the reasons that it cannot move: its own (`why`) and those of each other member. */
type ExplainedJob = Pick<JobView, 'pid' | 'host' | 'argv' | 'label'> & {
  readonly notAutomatic?: string;
  readonly waits?: string;
  readonly advice?: string;
  readonly why: readonly string[];
  readonly members: WhyView['members'];
};

/** Returns the table of `ps --why`, with one line per reason. */
export function whyText(jobs: readonly ExplainedJob[]): string {
  const rows = jobs.flatMap(({ pid, host, why, members, notAutomatic, advice, waits, ...job }) =>
    [waits ?? [], ...linesOf({ reasons: why, members }, notAutomatic), advice ?? []]
      .flat()
      .map((reason) => [String(pid), host, withoutControls(reason), commandText(shownCommand(job))]),
  );
  return tableText([['PID', 'HOST', 'WHY', 'COMMAND'], ...rows]);
}

function linesOf({ reasons, members }: WhyView, notAutomatic: string | undefined): readonly string[] {
  if (reasons.length > 0) return reasons;
  const free = members.filter((member) => member.reasons.length === 0).map(({ name }) => name);
  const first = free.length > 0 ? `can move to ${free.join(', ')}` : 'cantmove: no other member can take it';
  const manual = notAutomatic === undefined ? [] : [`does not move by itself: ${notAutomatic}`];
  return [first, ...manual, ...members.flatMap((member) => member.reasons)];
}

/** Every process has some memory, so zero means that it has not been measured yet. */
function memoryText({ memoryBytes }: { readonly memoryBytes: number }): string {
  return memoryBytes === 0 ? '-' : bytesText(memoryBytes);
}

function guestsText(guests: readonly HostedView[]): string {
  const rows = guests.map((guest) => [
    guest.home,
    String(guest.uid),
    guest.state,
    cpuText(guest.cpuMs),
    memoryText(guest),
    commandText(guest.command),
  ]);
  return tableText([['HOME', 'USER', 'STATE', 'CPU', 'MEMORY', 'COMMAND'], ...rows]);
}

/** Formats CPU time as minutes and seconds, like ps. */
function cpuText(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}

function startText(started: string): string {
  const at = new Date(started);
  const two = (value: number) => String(value).padStart(2, '0');
  return `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`;
}

const MAX_COMMAND = 60;

/** Shortens a command line and removes its control characters. */
export function commandText(command: string): string {
  const readable = withoutControls(command);
  return readable.length > MAX_COMMAND ? `${readable.slice(0, MAX_COMMAND - 1)}\u2026` : readable;
}
