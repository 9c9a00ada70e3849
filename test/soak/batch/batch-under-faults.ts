// Runs a batch of short jobs on the head while faults hit the members, and counts how often each job ran and answered.
import { seededRandom } from '#runtime/common/base/seeded-random.ts';
import { KILL_RELAY, KILL_RUNNERS, killAgent } from '../../helpers/lab/agents.ts';
import type { LabUnderTest } from '../../helpers/lab/lab.ts';

export interface BatchPlan {
  readonly nodes: readonly string[];
  readonly count: number;
  /** The number of tries for each job. */
  readonly tries: number;
  readonly seed: number;
  readonly say: (text: string) => void;
}

export interface BatchOutcome {
  readonly faults: number;
  /** The jobs without a result, and the runs beyond each job's first. */
  readonly failed: number;
  readonly repeated: number;
  readonly problems: readonly string[];
}

const HOME = 'head';
const FAULTS = ['agent', 'relay', 'runners', 'sandboxes', 'cut'] as const;
const MAX_PAUSE_MS = 3000;
const MAX_CUT_MS = 6000;

export async function batchUnderFaults(lab: LabUnderTest, plan: BatchPlan): Promise<BatchOutcome> {
  const { count, tries } = plan;
  const job = "'mktemp runs/{}.XXXXXX >/dev/null && echo {}'";
  const batch = `seq ${count} | plumpos batch ${tries > 1 ? `--retries ${tries}` : ''} ${job}`;
  const isOver = new AbortController();
  const [{ status, stdout, stderr }, faults] = await Promise.all([
    lab.as(HOME, 'alice', `rm -rf runs; mkdir runs; ${batch}`).finally(() => isOver.abort()),
    injectFaults(lab, plan, isOver.signal),
  ]);
  const results = countsOf(stdout);
  const runs = countsOf((await lab.as(HOME, 'alice', 'ls runs | cut -d . -f 1')).stdout);
  const jobs = Array.from({ length: count }, (_, index) => String(index + 1));
  const failed = jobs.filter((name) => !results.has(name)).length;
  const problems = jobs.flatMap((name) => problemOf(name, runs.get(name) ?? 0, results.get(name) ?? 0, tries) ?? []);
  if (results.size + failed !== count) problems.push('the output has lines that no job has printed');
  if (status === 0 ? failed > 0 : tries > 1)
    problems.push(`${failed} results are missing, and the status is ${status}`);
  if (status !== 0) plan.say(stderr.trim().split('\n').slice(-10).join('\n'));
  return { faults, failed, repeated: [...runs.values()].reduce((sum, times) => sum + times - 1, 0), problems };
}

function problemOf(name: string, runs: number, results: number, tries: number): string | undefined {
  const isRight = runs <= tries && results <= Math.min(1, runs) && (tries === 1 || results === 1);
  return isRight ? undefined : `job ${name} ran ${runs} times and has ${results} results`;
}

function countsOf(text: string): Map<string, number> {
  const lines = text.split('\n').filter(Boolean);
  return new Map([...Map.groupBy(lines, (line) => line)].map(([line, all]) => [line, all.length]));
}

/** The kinds of fault take turns, so that a short run has each. Returns their number. */
async function injectFaults(lab: LabUnderTest, { nodes, seed, say }: BatchPlan, isOver: AbortSignal): Promise<number> {
  const random = seededRandom(seed);
  const oneOf = (names: readonly string[]) => names[Math.floor(random() * names.length)] ?? HOME;
  for (let count = 0; ; count++) {
    await lab.pause(random() * MAX_PAUSE_MS);
    if (isOver.aborted) return count;
    const [kind = 'cut', member] = [FAULTS[count % FAULTS.length], oneOf([HOME, ...nodes])];
    say(kind === 'cut' ? `${member} cut off` : `${kind} of ${member} killed`);
    if (kind === 'cut') {
      await lab.ok('cut', member);
      await lab.pause(random() * MAX_CUT_MS);
      await lab.ok('mend');
      continue;
    }
    const scripts = { agent: killAgent(member === HOME), relay: KILL_RELAY, ...KILL_RUNNERS };
    await lab.on(member, 'sh', '-c', scripts[kind]);
  }
}
