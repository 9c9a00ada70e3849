// `plumpos migrate` moves a running job to another member.
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { MoveReport } from '../../../common/model/job/job.ts';
import { bytesText } from '../../../common/terminal/bytes.ts';
import { withProgress } from './migrate-progress.ts';
import { pidOf } from './pid-word.ts';

export const migrateVerb = defineVerb({
  name: 'migrate',
  group: 'Jobs',
  summary: 'move a job or an ordinary process while it runs',
  words: 'PID NODE|home|best',
  maxWords: 2,
  details: `Returns when the job runs on the target. If the balancer is moving the job, the command waits for that
migration first. A job that cannot move keeps running where it is, and the reason is printed. The job keeps running
while most of its memory is copied, and a terminal shows the progress. With --json, stillMs is the time for which the
job did not run, and frozenMs is CRIU's part of that time, in which the rest of the memory is transferred. An ordinary
process of yours first becomes a job and keeps its PID (docs/reference/jobs.md).`,
  examples: ['plumpos migrate 4711 n2', 'plumpos migrate 4711 home'],
  options: { json: { type: 'flag', help: 'print the migration report as one JSON object' } },
  run: async ({ values, positionals: [pidArg, to], io }) => {
    const pid = pidOf(pidArg, 'migrate');
    if (to === undefined)
      throw new PlumpError('PLUMP_USAGE', 'plumpos migrate: a target is required: NODE, home or best');
    const { jobs } = agentClient(io.signal);
    const move = await withProgress(io, () => jobs.progress(pid), jobs.migrate(pid, to === 'balance' ? 'best' : to));
    io.out(values.json ? `${JSON.stringify(move)}\n` : moveText(move));
    return EXIT.done;
  },
});

/**
 * Summarises a migration in one line: its size, total time and the job's downtime, of which CRIU's freeze is a part.
 */
export function moveText({ pid, from, to, bytes, frozenMs, stillMs, totalMs }: MoveReport): string {
  const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;
  return `${pid} moved from ${from} to ${to}: ${bytesText(bytes)} in ${seconds(totalMs)}, stood still for ${seconds(stillMs)} (CRIU froze it for ${Math.round(frozenMs)} ms)\n`;
}
