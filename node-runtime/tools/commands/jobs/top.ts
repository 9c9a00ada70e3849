// `plumpos top` shows the table of `plumpos ps` and refreshes it.
import { setTimeout as wait } from 'node:timers/promises';
import { EXIT } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { jobsText } from './ps.ts';

/** The display options of top(1) that openMosix's mtop accepted. They are ignored. */
const TOP_LETTERS = /^-?[bciqsS]+$/;

function rewriteTop(args: readonly string[]): string[] {
  const remaining = args.filter((arg) => !TOP_LETTERS.test(arg));
  return remaining.map((arg) =>
    /^-d[\d.]*$/.test(arg) ? arg.replace('-d', arg === '-d' ? '--every' : '--every=') : arg,
  );
}

const HOME_AND_CLEAR = '\u001b[H\u001b[J';

export const topVerb = defineVerb({
  name: 'top',
  aliases: ['mtop'],
  group: 'Jobs',
  summary: 'show your jobs, busiest first, until Ctrl-C (once if not on a terminal)',
  details: 'As with top(1), -d SECONDS means the same as --every.',
  rewrite: rewriteTop,
  examples: ['plumpos top', 'plumpos top --every 5'],
  options: {
    every: { type: 'number', min: 0.5, default: 2, value: 'SECONDS', help: 'refresh interval' },
    json: { type: 'flag', help: 'print one JSON array per line' },
  },
  run: async ({ values, io }) => {
    const { jobs } = agentClient();
    for (;;) {
      const all = await jobs.list();
      const sorted = all.toSorted((a, b) => (b.cpuPercent ?? 0) - (a.cpuPercent ?? 0) || a.pid - b.pid);
      const table = jobsText(sorted, { use: true });
      const shown = io.terminal ? `${HOME_AND_CLEAR}${cropToTerminal(table, process.stdout)}` : table;
      io.out(values.json ? `${JSON.stringify(sorted)}\n` : shown);
      if (!io.terminal && !values.json) return EXIT.done;
      try {
        await wait((values.every ?? 2) * 1000, undefined, { signal: io.signal });
      } catch {
        return EXIT.done;
      }
    }
  },
});

/** Crops the table to the terminal. The top is kept, because the busiest jobs are there. */
function cropToTerminal(
  table: string,
  { rows, columns }: { readonly rows?: number; readonly columns?: number },
): string {
  // A serial line reports a size of 0.
  const lines = table.split('\n').slice(0, Math.max(2, (rows || 24) - 1));
  return lines.map((line) => line.slice(0, columns || 80)).join('\n');
}
