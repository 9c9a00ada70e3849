// Starts the demo with a workload that never ends: sweeps that fill the queue, bursts at home, and a node that reboots.
import { DemoCluster } from './demo-cluster.ts';
import { type DemoJobSpec, HOME } from './demo-job.ts';

const MINUTE_MS = 60_000;
/** The demo begins with up to this much history. A large cluster gets less, so that it starts within seconds. */
const MAX_PAST_MS = 21 * MINUTE_MS;
const MIN_PAST_MS = 10_000;
const MAX_MEMBERS_WITH_FULL_PAST = 16;
const SWEEP_INTERVAL_MS = 4 * MINUTE_MS;
const BURST_INTERVAL_MS = 25_000;
const DETACHED_JOBS = 600;
const OUTAGE_INTERVAL_MS = 9 * MINUTE_MS;
/** The owner of this PC keeps guests away, and the other one is switched off now and then. */
const [BLOCKED, UNRELIABLE] = [7, 4];

const SWEEPS = [
  { name: 'protein sweep', memoryMB: 900, argv: (at: number) => ['./fold', '--seed', `${at + 1}`, 'lysozyme.pdb'] },
  { name: 'render', memoryMB: 1300, argv: (at: number) => ['blender', '-b', 'harbour.blend', '-f', `${at + 1}`] },
  { name: 'climate runs', memoryMB: 600, argv: (at: number) => ['python3', 'climate.py', `--member=${at + 1}`] },
] as const;

export function startDemo(members: number): DemoCluster {
  const pastMs = MAX_PAST_MS * Math.min(1, MAX_MEMBERS_WITH_FULL_PAST / members) ** 2;
  const cluster = new DemoCluster(members, Math.max(MIN_PAST_MS, Math.round(pastMs)));
  const { world } = cluster;
  const { clock, random } = world;
  const cpus = world.all.reduce((sum, { kind }) => sum + kind.cpus, 0);
  const every = (intervalMs: number, firstMs: number, action: (round: number) => void) => {
    const repeat = (round: number) => {
      action(round);
      clock.after(intervalMs, () => repeat(round + 1));
    };
    clock.after(firstMs, () => repeat(0));
  };
  const submit = (argv: readonly string[], memoryMB: number, seconds: number, start: DemoJobSpec['start']) => {
    // The limit keeps a demo whose members are all blocked from growing forever.
    if (world.jobs.size > 3 * cpus) return;
    world.submit({
      argv,
      start,
      memoryMB: Math.round(memoryMB * (0.6 + 0.6 * random())),
      seconds: seconds * (0.5 + random()),
    });
  };
  world.all[BLOCKED]?.configure({ block: true });
  every(SWEEP_INTERVAL_MS, 3000, (round) => {
    const { name, memoryMB, argv } = SWEEPS[round % SWEEPS.length] ?? SWEEPS[0];
    void cluster.history.mark(name);
    for (let at = 0; at < 1.35 * cpus; at++) submit(argv(at), memoryMB, 100, 'queue');
  });
  cluster.sweeps.submit(DETACHED_JOBS);
  every(BURST_INTERVAL_MS, 10_000, (round) => {
    for (let at = 0; at < Math.min(8, cpus / 7); at++) submit(['xz', '-9', `scan-${round}-${at}.tif`], 250, 45, HOME);
  });
  const unreliable = world.all[UNRELIABLE];
  if (unreliable !== undefined)
    every(OUTAGE_INTERVAL_MS, 7.5 * MINUTE_MS, () => {
      world.setPower(unreliable, false);
      clock.after(MINUTE_MS, () => world.setPower(unreliable, true));
    });
  return cluster.run();
}
