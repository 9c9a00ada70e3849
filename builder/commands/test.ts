// `plumpos test` runs the gate, and `plumpos test full` the parts of the full tier.
import path from 'node:path';
import { EXIT, PlumpError } from '#runtime/base/errors.ts';
import { defineVerb, type Io } from '#runtime/cli/verb.ts';
import { jsonReport, type TestReport, textReport } from '../progress/test-report.ts';
import { changedFiles, partsForFiles } from '../testing/changed-parts.ts';
import { chooseParts, type Part, stageOfPart } from '../testing/full-tier.ts';
import { chooseKinds, gateStages } from '../testing/gate.ts';
import { KINDS } from '../testing/kinds.ts';
import { runStages } from '../testing/run-stages.ts';

const root = path.resolve(import.meta.dirname, '../..');

export const testVerb = defineVerb({
  name: 'test',
  group: 'On the workstation',
  summary: 'run the tests (builds the image first where it is needed)',
  words: `[${Object.keys(KINDS).join('|')}…] | full [PART…]`,
  details: [
    'Without arguments this runs the gate, which takes about 40 minutes on two cores, and longer without root.',
    'A kind selects a subset of the gate. The slower tests are in the full tier, in parts with a budget of 9 minutes.',
  ].join('\n'),
  examples: [
    'plumpos test',
    'plumpos test unit --match lease',
    'plumpos test full moves',
    'plumpos test full --changed main',
  ],
  options: {
    match: { type: 'string', value: 'TEXT', help: 'run only the tests whose title contains TEXT, from both tiers' },
    json: { type: 'flag', help: 'print one JSON object per test; the last object is the result' },
    list: { type: 'flag', help: 'with full: list the parts instead of running them' },
    changed: {
      type: 'flag',
      help: 'with full: choose the parts by the files changed since the commit given as argument (default HEAD)',
    },
  },
  async run({ values, positionals, io }) {
    const report = values.json ? jsonReport(io) : textReport(io);
    try {
      const [first, ...rest] = positionals;
      return first === 'full'
        ? await runFullTier(rest, values, report, io)
        : await runGate(positionals, values, report, io);
    } catch (error) {
      report.error(io.signal.aborted ? new PlumpError('PLUMP_STOPPED', 'stopped', { cause: error }) : error);
      throw error;
    }
  },
});

interface TestOptions {
  readonly match: string | undefined;
  readonly json: boolean;
  readonly list: boolean;
  readonly changed: boolean;
}

function runGate(
  names: readonly string[],
  { match, list, changed }: TestOptions,
  report: TestReport,
  io: Io,
): Promise<number> {
  if (list || changed) {
    const option = list ? '--list' : '--changed';
    throw new PlumpError('PLUMP_USAGE', `${option} applies to the full tier`, { hint: `plumpos test full ${option}` });
  }
  const request = { kinds: chooseKinds(names), isRoot: process.getuid?.() === 0, includeFullTier: match !== undefined };
  return runStages(gateStages(request), { root, match, report, io });
}

async function runFullTier(args: readonly string[], options: TestOptions, report: TestReport, io: Io): Promise<number> {
  const parts = options.changed ? await changedParts(args) : chooseParts(args);
  if (options.list) {
    const rows = parts.map(({ name, kind, summary }) => ({ name, kind, summary }));
    const width = Math.max(...rows.map(({ name }) => name.length));
    io.out(
      options.json
        ? `${JSON.stringify(rows)}\n`
        : rows.map(({ name, summary }) => `${name.padEnd(width)}  ${summary}\n`).join(''),
    );
    return EXIT.done;
  }
  if (parts.length === 0) {
    report.notice('the changed files affect no part of the full tier');
    report.result(0, 0, 0, true);
    return EXIT.done;
  }
  report.notice(`parts: ${parts.map(({ name }) => name).join(', ')}`);
  const stages = parts.map((part) => stageOfPart(part, io.env));
  return runStages(stages, { root, match: options.match, report, io });
}

async function changedParts(args: readonly string[]): Promise<readonly Part[]> {
  if (args.length > 1) throw new PlumpError('PLUMP_USAGE', `--changed takes one commit, not '${args.join(' ')}'`);
  return partsForFiles(await changedFiles(root, args[0] ?? 'HEAD'));
}
