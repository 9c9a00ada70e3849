// `plumpos sweeps` lists and controls the batches that were started with --detach.
import { defineVerb } from '../../common/cli/verb.ts';

const actions = () => import('./sweeps/sweep-commands.ts');

export const sweepsVerb = defineVerb({
  name: 'sweeps',
  group: 'Jobs',
  summary: "list your sweeps of 'batch --detach', with their progress and expected end",
  details: `\
A detached sweep outlives your logout, and continues after a reboot or a power cut of this head. Jobs that were
interrupted or lost run again. It waits for up to 24 hours for a member, a directory or disk space, and says why.
Its output stays until you remove the sweep.`,
  examples: ['plumpos sweeps', 'plumpos sweeps output --follow 7', 'plumpos sweeps wait 7 && plumpos sweeps remove 7'],
  options: { json: { type: 'flag', help: 'print the list as one JSON array' } },
  verbs: [
    defineVerb({
      name: 'output',
      group: 'Jobs',
      summary: "print what the sweep's jobs have written to stdout and stderr",
      words: 'NUMBER',
      maxWords: 1,
      options: { follow: { type: 'flag', short: 'f', help: 'keep printing until the sweep has ended' } },
      run: async ({ values, positionals, io }) => (await actions()).output(positionals, values.follow, io),
    }),
    defineVerb({
      name: 'wait',
      group: 'Jobs',
      summary: "wait for the sweep's end, and exit with its status (130 if it was cancelled)",
      words: 'NUMBER',
      maxWords: 1,
      options: { json: { type: 'flag', help: 'print the ended sweep as one JSON object' } },
      run: async ({ values, positionals, io }) => (await actions()).wait(positionals, values.json, io),
    }),
    defineVerb({
      name: 'retry',
      group: 'Jobs',
      summary: 'run the failed and missing jobs of a sweep that has ended',
      words: 'NUMBER',
      maxWords: 1,
      options: {},
      run: async ({ positionals, io }) => (await actions()).retry(positionals, io),
    }),
    defineVerb({
      name: 'cancel',
      group: 'Jobs',
      summary: 'end sweeps and their jobs',
      words: 'NUMBER…',
      options: {},
      run: async ({ positionals, io }) => (await actions()).cancel(positionals, io),
    }),
    defineVerb({
      name: 'remove',
      group: 'Jobs',
      summary: 'delete sweeps that have ended, with their output',
      words: 'NUMBER…',
      options: {},
      run: async ({ positionals, io }) => (await actions()).remove(positionals, io),
    }),
  ],
  run: async ({ values, io }) => (await actions()).list(values.json, io),
});
