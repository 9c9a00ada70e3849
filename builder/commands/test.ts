import { globSync, statSync } from 'node:fs';
import { cpus } from 'node:os';
import path from 'node:path';
import { execa } from 'execa';
import { EXIT, PlumpError } from '#runtime/base/errors.ts';
import { defineVerb, type Io } from '#runtime/base/verb.ts';
import type { TapResult } from '../formats/tap.ts';
import { type AvaRun, avaHere, runAva } from '../host/ava.ts';
import { buildHere } from '../host/build-here.ts';
import { runChecks } from '../host/checks.ts';
import { startAvaPc } from '../lab/ava-in-pc.ts';
import { jsonReport, type TestOutcome, type TestReport, textReport } from '../progress/test-report.ts';

/** The kinds of tests; nice: how far behind all else of this machine they stand. */
const KINDS = {
  lint: { concurrency: 1, nice: 0, hangMinutes: 5, needsImage: false },
  unit: { concurrency: 2, nice: 0, hangMinutes: 3, needsImage: false },
  fuzz: { concurrency: 2, nice: 0, hangMinutes: 5, needsImage: false },
  integration: { concurrency: 1, nice: 0, hangMinutes: 5, needsImage: false },
  build: { concurrency: 1, nice: 19, hangMinutes: 15, needsImage: true },
  boot: { concurrency: 1, nice: 0, hangMinutes: 15, needsImage: true },
  cluster: { concurrency: 1, nice: 0, hangMinutes: 20, needsImage: true },
} as const;

type Kind = keyof typeof KINDS;

/** Kinds that run one after the other. */
type Lane = readonly Kind[];

const isRoot = process.getuid?.() === 0;

/**
 * The order they run in: what fails fastest comes first, and the lanes of a stage run side by side. Integration tests wait most of the
 * time and leave builds enough of the CPUs, unless they run in PCs themselves.
 */
const STAGES: readonly (readonly Lane[])[] = [
  [['lint', 'unit', 'fuzz']],
  ...(isRoot ? [[['integration', 'boot'], ['build']] as const] : ([[['integration']], [['boot'], ['build']]] as const)),
  [['cluster']],
];

const root = path.resolve(import.meta.dirname, '../..');

/** `plumpos test`: every kind of test behind one command; its last line is `N passed, N failed`. */
export const testVerb = defineVerb({
  name: 'test',
  group: 'On the workstation',
  summary: 'run the tests (builds the image first where it is needed)',
  words: `[${Object.keys(KINDS).join('|')}…]`,
  details: 'All kinds when none is named.',
  examples: ['plumpos test', 'plumpos test unit --match lease'],
  options: {
    match: { type: 'string', value: 'TEXT', help: 'only tests whose title holds this text' },
    json: { type: 'flag', help: 'one JSON object a test, the last one is the result' },
  },
  async run({ values, positionals, io }) {
    const report = values.json ? jsonReport(io) : textReport(io);
    const tally = new Tally(report);
    const from = performance.now();
    try {
      const kinds = chooseKinds(positionals);
      if (kinds.some((kind) => KINDS[kind].needsImage)) await buildHere(root, io);
      for (const stage of STAGES) {
        const chosen = stage.map((lane) => lane.filter((kind) => kinds.includes(kind)));
        await runTogether(chosen, values.match, tally, io);
      }
    } catch (error) {
      report.error(io.signal.aborted ? new PlumpError('PLUMP_STOPPED', 'stopped', { cause: error }) : error);
      throw error;
    }
    report.result(tally.passed, tally.failed, (performance.now() - from) / 1000);
    if (tally.passed + tally.failed === 0) throw new PlumpError('PLUMP_USAGE', 'no test matches');
    return tally.failed === 0 ? EXIT.done : EXIT.failed;
  },
});

function chooseKinds(words: readonly string[]): readonly Kind[] {
  const all = Object.keys(KINDS) as Kind[];
  const unknown = words.find((word) => !all.includes(word as Kind));
  if (unknown !== undefined)
    throw new PlumpError('PLUMP_USAGE', `unknown kind of test '${unknown}'`, { hint: `kinds: ${all.join(', ')}` });
  return words.length === 0 ? all : all.filter((kind) => words.includes(kind));
}

/** Should one of them be unable to go on, the others are stopped. */
async function runTogether(lanes: readonly Lane[], match: string | undefined, tally: Tally, io: Io): Promise<void> {
  const stop = new AbortController();
  const signal = AbortSignal.any([io.signal, stop.signal]);
  const runs = lanes.map(async (lane) => {
    for (const kind of lane) await runKind(kind, match, tally, { ...io, signal });
  });
  try {
    await Promise.all(runs);
  } catch (error) {
    stop.abort();
    await Promise.allSettled(runs);
    throw error;
  }
}

async function runKind(kind: Kind, match: string | undefined, tally: Tally, io: Io): Promise<void> {
  const { concurrency, hangMinutes, nice } = KINDS[kind];
  const from = performance.now();
  let last = from;
  const add = (outcome: Untimed) => {
    const now = performance.now();
    tally.add({ ...outcome, kind, seconds: (now - last) / 1000 });
    last = now;
  };
  if (kind === 'lint') {
    if (match === undefined)
      for await (const check of runChecks(root, io.signal)) add({ ...check, notes: check.output });
  } else {
    const files = globSync(`test/${kind}/**/*.test.ts`, { cwd: root }).toSorted();
    const onResult = (result: TapResult) => add(outcomeOf(result));
    const run = { files, match, concurrency, hangMinutes, signal: io.signal, onResult };
    const isRoots = kind === 'integration' && !isRoot;
    const lost = isRoots
      ? await runInPcs(run, tally.report, io)
      : await runAva({ ...run, start: avaHere(root, io.signal, nice) });
    for (const notes of lost) add({ name: 'every test file loads and ends', passed: false, notes });
  }
  tally.report.kind(kind, (performance.now() - from) / 1000);
}

/** In a PC, which may be an emulated one, a test may be silent for this many times as long. */
const SLOWER = 5;

/**
 * Tests of namespaces and of several users are root's: somebody else has them in virtual PCs, where she is root. An emulated one has
 * one CPU: each of this machine's gets its own, up to two.
 */
async function runInPcs(run: Omit<AvaRun, 'start'>, report: TestReport, io: Io): Promise<readonly string[]> {
  report.notice(
    'the integration tests need root: they run in virtual PCs, which takes a quarter of an hour without KVM',
  );
  const notice = (text: string) => report.notice(text);
  await execa(process.execPath, [path.join(root, 'test/fixtures/prepare-pcs.ts')], { cancelSignal: run.signal });
  await using pcs = new AsyncDisposableStack();
  const runs: Promise<readonly string[]>[] = [];
  for (const files of halves(run.files, cpus().length)) {
    const pc = pcs.use(await startAvaPc(root, { env: io.env, signal: io.signal, notice }));
    const one = runAva({ ...run, files, start: pc.start, hangMinutes: SLOWER * run.hangMinutes });
    // Should the next PC not come up, this one goes down with its tests.
    one.catch(() => {});
    runs.push(one);
  }
  return (await Promise.all(runs)).flat();
}

/** Long files take long: each goes, the longest first, to the half with less. */
function halves(files: readonly string[], most: number): readonly (readonly string[])[] {
  const sized = files.map((file) => ({ file, size: statSync(path.join(root, file)).size }));
  const parts = Array.from({ length: Math.min(2, most, files.length) }, () => ({ size: 0, files: [] as string[] }));
  for (const { file, size } of sized.toSorted((a, b) => b.size - a.size)) {
    const least = parts.reduce((a, b) => (b.size < a.size ? b : a));
    least.files.push(file);
    least.size += size;
  }
  return parts.map((part) => part.files);
}

type Untimed = Omit<TestOutcome, 'kind' | 'seconds'>;

function outcomeOf({ name, passed, skipped, notes }: TapResult): Untimed {
  if (skipped) return { name, passed: false, notes: 'a skipped test proves nothing; remove it or mend it' };
  return { name, passed, notes: notes.join('\n') };
}

/** Counts what is reported. */
class Tally {
  passed = 0;
  failed = 0;
  readonly report: TestReport;

  constructor(report: TestReport) {
    this.report = report;
  }

  add(outcome: TestOutcome): void {
    if (outcome.passed) this.passed++;
    else this.failed++;
    this.report.test(outcome);
  }
}
