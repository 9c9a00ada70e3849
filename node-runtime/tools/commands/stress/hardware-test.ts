// Runs `plumpos stress --hardware` on all nodes at once, and prints one verdict for each.
import { setTimeout as sleep } from 'node:timers/promises';
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT, messageOf, PlumpError } from '../../../common/base/errors.ts';
import { tableText } from '../../../common/terminal/table.ts';
import type { HardwareResult } from '../../../common/model/member/hardware.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import { is32Bit } from '../../../common/model/cpu/architecture.ts';
import { checkUser, runToEnd, WITHOUT_DEFAULTS } from '../spawn-as.ts';
import { type Measured, type Verdict, verdictOf } from './hardware-verdict.ts';
import { StressJob } from './stress-job.ts';
import type { StressDeps } from './stress-run.ts';
import { MEMORY_WORKLOAD } from './workloads.ts';
import type { Io } from '../../../common/cli/verb.ts';
import type { AgentClient } from '../../client/agent-client.ts';

const LOAD_SECONDS = 40;
/** A PC with faulty hardware may hang. */
const LOAD_TIMEOUT_MS = 180_000;
const SAMPLE_INTERVAL_MS = 5000;
const MOVED_MB = 8;

interface Deps extends StressDeps {
  readonly agent: AgentClient;
  readonly io: Io;
}

/** Returns the exit status. */
export async function testHardware(deps: Deps, members: readonly NodeView[], asJson: boolean): Promise<number> {
  const { agent, as, io } = deps;
  const nodes = members.filter(({ kind, state }) => kind === 'node' && state !== 'left');
  const home = members.find(({ self }) => self);
  if (home === undefined || nodes.length === 0)
    throw new PlumpError('PLUMP_REFUSED', 'this cluster has no node to test', { hint: 'boot a PC from the image' });
  await checkUser(as);
  io.err(`testing the hardware of ${nodes.length === 1 ? 'one node' : `${nodes.length} nodes`}, for about a minute`);
  const samples: HardwareResult[] = [...(await agent.hardware({}))];
  const sample = async () => void samples.push(...(await agent.hardware({}).catch(() => [])));
  const tests = Promise.all(nodes.map((node) => testNode(deps, node, home)));
  while ((await Promise.race([tests, sleep(SAMPLE_INTERVAL_MS, undefined, { ref: false })])) === undefined)
    await sample();
  io.signal.throwIfAborted();
  await sample();
  const verdicts = (await tests).map(({ overlay, ...measured }) =>
    verdictOf({ ...measured, samples: samples.filter((each) => each.overlay === overlay) }),
  );
  io.out(asJson ? `${JSON.stringify({ nodes: verdicts })}\n` : verdictsText(verdicts));
  if (verdicts.some(({ verdict }) => verdict === 'faulty')) return EXIT.failed;
  return verdicts.every(({ verdict }) => verdict === 'ok') ? EXIT.done : EXIT.partly;
}

async function testNode(deps: StressDeps, node: NodeView, home: NodeView) {
  const { name, overlay } = node;
  const load = await loadNode(deps, node);
  const canMove = load.obstacle === undefined && !node.self && !deps.io.signal.aborted;
  return { name, overlay, ...load, moveFailure: canMove ? await moveAndReturn(deps, node, home) : undefined };
}

async function loadNode(
  { as, io, program }: StressDeps,
  node: NodeView,
): Promise<Pick<Measured, 'output' | 'obstacle'>> {
  if (node.state !== 'alive' || is32Bit(node))
    return { output: '', obstacle: node.state === 'alive' ? 'it is a 32-bit PC' : `it is ${node.state}` };
  const argv = [...runOn(node), '--nomig', '--', program, 'hardware', `${LOAD_SECONDS}`];
  const timeout = AbortSignal.timeout(LOAD_TIMEOUT_MS);
  const { status, stdout, stderr } = await runToEnd(as, argv, AbortSignal.any([io.signal, timeout]), WITHOUT_DEFAULTS);
  const failure = timeout.aborted ? 'the test has not ended in time' : stderr.trim().replace(/^plumpos run: /, '');
  return { output: stdout, obstacle: status === 0 ? undefined : failure || 'the test was ended' };
}

function runOn({ overlay }: NodeView): string[] {
  return ['plumpos', 'run', '--on', overlay, '--now', '--no-tty'];
}

/** The job starts on the node, so that the jobs of a large room do not all run at home. Returns what has failed. */
async function moveAndReturn(
  { agent, as, program }: StressDeps,
  node: NodeView,
  home: NodeView,
): Promise<string | undefined> {
  let failure: string | undefined;
  const argv = [...runOn(node), '--iojob', '--', program, MEMORY_WORKLOAD.name, '1', `${MOVED_MB}`];
  const failed = (_job: StressJob, text: string) => void (failure ??= text);
  const job = new StressJob({
    workload: MEMORY_WORKLOAD,
    seed: 1,
    member: { ...node, speed: 0, jobs: 1 },
    as,
    argv,
    failed,
  });
  try {
    for (const { overlay } of [home, node]) {
      await job.passed(job.progress.rounds + 1);
      if (job.pid !== undefined && !job.hasEnded) await agent.jobs.migrate(job.pid, overlay);
    }
    await job.passed(job.progress.rounds + 1);
  } catch (error) {
    failure ??= messageOf(error);
  }
  await job.stop();
  return failure;
}

function verdictsText(verdicts: readonly Verdict[]): string {
  const rows = verdicts.map(({ name, verdict, testedMB, availableMB, cpus, temperatureC, links }) => [
    name,
    verdict === 'faulty' ? 'FAULTY' : verdict,
    testedMB === null ? '-' : `${testedMB} of ${availableMB} MB`,
    cpus === 0 ? '-' : `${cpus}`,
    temperatureC === null ? '-' : `${temperatureC} C`,
    links.flatMap(({ speedMbit }) => (speedMbit === undefined ? [] : `${speedMbit} Mbit/s`)).join(', ') || '-',
  ]);
  const lines = verdicts.flatMap(({ name, verdict, problems }) => [
    ...problems.map((problem) => `${name}: ${withoutControls(problem)}\n`),
    ...(verdict === 'faulty'
      ? [`${name} can give wrong results. To keep jobs off it: sudo plumpos ctl --on ${name} block\n`]
      : []),
  ]);
  const table = tableText([['NODE', 'VERDICT', 'FREE RAM TESTED', 'CPUS', 'HOTTEST', 'LINK'], ...rows]);
  return lines.length === 0 ? table : `${table}\n${lines.join('')}`;
}
