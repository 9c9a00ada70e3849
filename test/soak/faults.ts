// `plumpos soak faults`: injects every fault in every phase of a migration.
import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { openSoakLab } from './common/soak-lab.ts';
import { runAndReport, runSoak, progressLog } from './common/soak-program.ts';
import { allCases, runsNatively, shuffled } from './faults/cases.ts';
import { lineOf, reportOf, reportText, type Result } from './faults/report.ts';
import { runRounds } from './faults/run-cases.ts';
import { groupIntoRounds } from './faults/rounds.ts';

const faultsSoak = defineVerb({
  name: 'soak faults',
  group: 'Soak',
  summary: 'inject every fault in every phase of a migration, in a lab of two nodes and a head',
  details: [
    'Each case migrates a counting job from n1 to n2 and injects one fault. The job must never run twice, may be lost',
    'only with its host or its home, and must leave nothing behind. Up to three cases share a round: each migration',
    'pauses at its phase, and one fault hits them all. Exits with 1 if a case fails. PLUMPOS_LAB=DIR uses a running',
    'lab with n1, n2 and head, and leaves it up with agents that have fault points.',
  ].join('\n'),
  examples: [
    'plumpos soak faults --list',
    'plumpos soak faults --native',
    "plumpos soak faults --only 'host.dump.done: power n1'",
    'plumpos soak faults --count 20 --seed 4711 --json',
    'plumpos soak faults --count 20 --seed 4711 --skip 20',
  ],
  options: {
    only: { type: 'list', value: 'TEXT', help: 'run only the cases whose name contains TEXT' },
    count: { type: 'integer', value: 'N', min: 1, help: 'number of rounds (default: all)' },
    skip: {
      type: 'integer',
      value: 'N',
      min: 0,
      default: 0,
      help: 'skip the first N rounds, to resume a run with the same seed',
    },
    seed: {
      type: 'integer',
      value: 'S',
      min: 0,
      help: 'repeat the order of the run that printed this seed',
    },
    native: { type: 'flag', help: 'use a native lab, and leave out the cases of pre-copy and of full memory' },
    list: { type: 'flag', help: 'print the names of the cases and exit' },
    json: { type: 'flag', help: 'print the report as one JSON object' },
  },
  async run({ values: { only, count, skip, seed: givenSeed, native, list, json }, io }) {
    const chosen = allCases()
      .filter((faultCase) => !native || runsNatively(faultCase))
      .filter(({ name }) => only.length === 0 || only.some((text) => name.includes(text)));
    if (chosen.length === 0)
      throw new PlumpError(
        'PLUMP_USAGE',
        `no ${native ? 'native ' : ''}case has '${only.join("' or '")}' in its name`,
        {
          hint: 'plumpos soak faults --list',
        },
      );
    if (list) {
      const names = chosen.map(({ name }) => name);
      io.out(json ? `${JSON.stringify(names)}\n` : `${names.join('\n')}\n`);
      return EXIT.done;
    }
    const seed = givenSeed ?? Math.floor(Math.random() * 2 ** 31);
    const rounds = shuffled(groupIntoRounds(chosen), seed).slice(skip, count === undefined ? undefined : skip + count);
    const { seconds, say } = progressLog(io);
    say(`seed ${seed}, ${rounds.length} rounds of ${rounds.flat().length} cases`);
    await using lab = await openSoakLab(['n1', 'n2'], io, native);
    const results: Result[] = [];
    const work = async () => {
      for await (const round of runRounds(rounds, { room: lab.folder, isNative: native, signal: io.signal, say })) {
        results.push(...round);
        for (const result of round) say(lineOf(result));
      }
    };
    const report = await runAndReport(work, {
      report: () => reportOf(results, seed, seconds()),
      print: (summary) => io.out(json ? `${JSON.stringify(summary)}\n` : reportText(summary)),
    });
    return report.failed.length > 0 ? EXIT.failed : EXIT.done;
  },
});

await runSoak(faultsSoak);
