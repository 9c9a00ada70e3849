// Runs one suite: the linters, or ava on this machine or in virtual PCs.
import { globSync, statSync } from 'node:fs';
import { cpus } from 'node:os';
import path from 'node:path';
import { execa } from 'execa';
import type { Io } from '#runtime/common/cli/verb.ts';
import type { TapResult } from '../formats/tap.ts';
import { type AvaRun, localAva, runAva } from '../host/ava.ts';
import { startAvaPc } from '../lab/ava-in-pc.ts';
import type { TestOutcome, TestReport } from '../progress/test-report.ts';
import { runChecks } from './checks.ts';
import { KINDS, type Suite } from './kinds.ts';
import { mergeFiles, withoutWorker } from './merged-files.ts';

export interface SuiteContext {
  /** The checkout. */
  readonly root: string;
  readonly match: string | undefined;
  readonly report: TestReport;
  readonly io: Io;
  /** Variables for all tests of the stage. */
  readonly env: Readonly<Record<string, string>>;
  onOutcome(outcome: TestOutcome): void;
}

type UntimedOutcome = Omit<TestOutcome, 'kind' | 'seconds'>;

/** In an emulated PC a test may be silent this many times longer. */
const EMULATION_FACTOR = 5;
const MAX_PCS = 2;

export async function runSuite({ kind, globs, env }: Suite, context: SuiteContext): Promise<void> {
  const { root, match, report, io } = context;
  const start = performance.now();
  let previous = start;
  const add = (outcome: UntimedOutcome) => {
    const now = performance.now();
    context.onOutcome({ ...outcome, kind, seconds: (now - previous) / 1000 });
    previous = now;
  };
  if (kind === 'lint') {
    if (match === undefined) for await (const check of runChecks(root, io)) add(check);
  } else {
    const found = [...new Set(globSync([...globs], { cwd: root }))].toSorted();
    const { files, env: merged } = kind === 'unit' ? mergeFiles(root, found) : { files: found, env: {} };
    const run = {
      ...KINDS[kind],
      files,
      match,
      signal: io.signal,
      onResult: (result: TapResult) => add(outcomeOf({ ...result, name: withoutWorker(result.name) })),
    };
    const problems =
      kind === 'integration' && process.getuid?.() !== 0
        ? await runInPcs(run, context)
        : await runAva({ ...run, start: localAva(root, io.signal, { ...context.env, ...env, ...merged }) });
    for (const notes of problems) add({ name: 'every test file loads and ends', passed: false, notes });
  }
  report.kind(kind, (performance.now() - start) / 1000);
}

/** The integration tests need root, so an ordinary user runs them in virtual PCs, one for each CPU. */
async function runInPcs(run: Omit<AvaRun, 'start'>, { root, report, io }: SuiteContext): Promise<readonly string[]> {
  const notice = (text: string) => report.notice(text);
  notice('the integration tests need root: they run in virtual PCs, which can take over an hour without KVM');
  const prepared = path.join(root, 'node_modules/.prepared.json');
  const prepare = path.join(root, 'test/fixtures/prepare-pcs.ts');
  await execa(process.execPath, [prepare, prepared], { cancelSignal: run.signal });
  const env = { ...io.env, PLUMPOS_PREPARED: prepared };
  await using pcs = new AsyncDisposableStack();
  const runs: Promise<readonly string[]>[] = [];
  for (const files of splitBySize(root, run.files, Math.min(MAX_PCS, cpus().length))) {
    const pc = pcs.use(await startAvaPc(root, { env, signal: io.signal, notice }));
    const hangMinutes = EMULATION_FACTOR * run.hangMinutes;
    const running = runAva({ ...run, files, start: pc.start, concurrency: 1, hangMinutes });
    // If the next PC fails to start, this run is rejected too, and nothing awaits it.
    running.catch(() => {});
    runs.push(running);
  }
  return (await Promise.all(runs)).flat();
}

/** Splits the files into groups of similar total size, which stands in for their running time. */
function splitBySize(root: string, files: readonly string[], count: number): readonly (readonly string[])[] {
  const sized = files.map((file) => ({ file, size: statSync(path.join(root, file)).size }));
  const groups = Array.from({ length: Math.min(count, files.length) }, () => ({ size: 0, files: [] as string[] }));
  for (const { file, size } of sized.toSorted((a, b) => b.size - a.size)) {
    const smallest = groups.reduce((a, b) => (b.size < a.size ? b : a));
    smallest.files.push(file);
    smallest.size += size;
  }
  return groups.map((group) => group.files);
}

function outcomeOf({ name, passed, skipped, notes }: TapResult): UntimedOutcome {
  if (skipped) return { name, passed: false, notes: 'a skipped test counts as a failure; fix it or remove it' };
  return { name, passed, notes: notes.join('\n') };
}
