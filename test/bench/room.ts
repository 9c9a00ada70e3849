// `plumpos bench room`: measures a large native lab: its start, its idle agents, and the cost of a job to its home.
import { LabUnderTest } from '../helpers/lab/lab.ts';
import { parseBenchOptions } from './bench-options.ts';
import { printHeader, printPairs, RUNS_OPTION, withRange } from './comparison.ts';

const SMALL = 5;
/** The agents have measured their speed and begun to rest after this time. */
const SETTLE_MS = 25_000;
const WATCH_MS = 20_000;

const values = await parseBenchOptions({
  name: 'room',
  summary: 'measure the start and the idle agents of a large room, and a home with many jobs (needs root)',
  options: {
    members: { type: 'integer', min: SMALL, default: 50, help: 'size of the room' },
    jobs: { type: 'integer', min: 10, default: 10_000, help: 'size of the large batch; the small one has a tenth' },
    only: { type: 'choice', choices: ['members', 'jobs'], help: 'run one part' },
    runs: RUNS_OPTION,
  },
});

printHeader();
if (values.only !== 'jobs') await measureMembers();
if (values.only !== 'members') await measureJobs();

async function measureMembers(): Promise<void> {
  const rooms = [];
  while (rooms.length < values.runs) rooms.push([await idleRoom(values.members), await idleRoom(SMALL)] as const);
  const starts = withRange(rooms.map(([large]) => large.seconds));
  console.log(
    `| ${values.members} members, from the start of the last agent until all see all, in s | ${starts} | | | ≤ 30 |`,
  );
  printPairs(
    { what: `An idle agent among ${values.members}, against ${SMALL}`, unit: '% of a CPU', goal: '≤ 0.3 %, ratio ≤ 2' },
    rooms.map(([large, small]) => [large.cpuPercent, small.cpuPercent]),
  );
}

async function idleRoom(members: number): Promise<{ seconds: number; cpuPercent: number }> {
  await using lab = new LabUnderTest();
  await lab.up('0', '--native');
  await lab.ok('add', `${members}`);
  const seconds = Date.now() / 1000 - (await lastAgentStart(lab, members));
  await lab.pause(SETTLE_MS);
  const names = Array.from({ length: SMALL }, (_, k) => `n${k + 1}`);
  const read = async () => {
    const agents = await Promise.all(names.map((name) => agentUse(lab, name, 'cat /run/plumpos/agent.pid')));
    return { cpuMs: agents.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / SMALL, atMs: performance.now() };
  };
  const before = await read();
  await lab.pause(WATCH_MS);
  const after = await read();
  return { seconds, cpuPercent: (100 * (after.cpuMs - before.cpuMs)) / (after.atMs - before.atMs) };
}

/** Returns the time at which the last agent was started, in whole seconds since 1970. */
async function lastAgentStart(lab: LabUnderTest, members: number): Promise<number> {
  const starts: number[] = [];
  for (let k = 1; k <= members; k++)
    starts.push(Number(await lab.on(`n${k}`, 'stat', '-c', '%Y', '/run/plumpos/agent.pid')));
  return Math.max(...starts);
}

async function measureJobs(): Promise<void> {
  const batches = [];
  while (batches.length < values.runs) batches.push([await batch(values.jobs), await batch(values.jobs / 10)] as const);
  const what = `${values.jobs} jobs, against ${values.jobs / 10}`;
  printPairs(
    { what: `Time per job of ${what}`, unit: 'ms', goal: '≤ 1.2' },
    batches.map(([large, small]) => [large.msPerJob, small.msPerJob]),
  );
  printPairs(
    { what: `Peak memory of home's agent with ${what}`, unit: 'MB', goal: '≤ 1.2' },
    batches.map(([large, small]) => [large.peakMB, small.peakMB]),
  );
}

/** Runs a batch of `true` from a fresh head on one node. */
async function batch(jobs: number): Promise<{ msPerJob: number; peakMB: number }> {
  await using lab = new LabUnderTest();
  await lab.up('1', '--head', '--native');
  const begun = performance.now();
  const { status, stderr } = await lab.as('head', 'alice', `seq ${jobs} | plumpos batch true`);
  if (status !== 0) throw new Error(`the batch ended with ${status}: ${stderr}`);
  const msPerJob = (performance.now() - begun) / jobs;
  return { msPerJob, ...(await agentUse(lab, 'head', 'systemctl show --property=MainPID --value plumpos')) };
}

/** @param findPid a command that prints the agent's PID */
async function agentUse(lab: LabUnderTest, name: string, findPid: string): Promise<{ cpuMs: number; peakMB: number }> {
  const text = await lab.on(name, 'sh', '-c', `cd /proc/$(${findPid}) && cat task/*/schedstat status`);
  const nanoseconds = [...text.matchAll(/^(\d+) \d+ \d+$/gm)].reduce((sum, [, ran]) => sum + Number(ran), 0);
  return { cpuMs: nanoseconds / 1e6, peakMB: Number(/^VmHWM:\s*(\d+)/m.exec(text)?.[1]) / 1024 };
}
