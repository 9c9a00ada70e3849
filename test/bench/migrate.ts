// `plumpos bench migrate`: compares migration times with bare CRIU and with podman in one lab.
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { parseBenchOptions } from './bench-options.ts';
import { printHeader, printPairs } from './comparison.ts';
import { HeadsLab } from './heads-lab.ts';
import { type ManualMove, manualMove, preCheckpointedMove } from './migrate/manual-move.ts';
import { type Move, ownMoves } from './migrate/own-moves.ts';
import { installPodman } from './migrate/podman.ts';

const OPTIONS = {
  native: { type: 'flag', help: 'use the native lab (needs root) instead of virtual PCs' },
  runs: { type: 'integer', min: 1, help: 'repetitions (default: 5 natively; otherwise 3, and 1 from 64 MB on)' },
  megabytes: { type: 'list', value: 'SIZE', help: 'memory sizes of the program (default: 1, 256)' },
} as const;
/** From this size on, an emulated migration takes long enough to be measured once. */
const LARGE_MB = 64;
/** The goals for the ratios to bare CRIU in the native lab, by size. */
const GOALS = { pause: { 1: '≤ 1.7' }, whole: { 256: '≤ 1.4' } } as Record<string, Record<number, string>>;

const values = await parseBenchOptions({
  name: 'migrate',
  summary: 'compare migration times with bare CRIU and a TLS copy, and with podman',
  options: OPTIONS,
  check({ megabytes, native }) {
    sizesOf(megabytes);
    if (native && process.getuid?.() !== 0) throw new PlumpError('PLUMP_USAGE', '--native needs root');
  },
});
const { native } = values;
const sizes = values.megabytes.length > 0 ? sizesOf(values.megabytes) : [1, 256];

// Each native machine may use two CPUs, so that it never waits for the one that its peer is using.
await using heads = await HeadsLab.open(3, native ? { native, up: ['--cpus', '2'] } : {});
await Promise.all(
  [heads.home, ...heads.hosts].map(async (head) => {
    await heads.copyFixtures(head, ['resident.c', 'moves.py', 'bare.py', 'podman.py']);
    await heads.as(head.name, 'cd bench && gcc -O1 -static -o resident resident.c');
  }),
);
/** If podman fails, only its rows are left out. */
let podmanWorks = await succeeds('podman', () => installPodman(heads));
printHeader(native);
for (const [index, megabytes] of sizes.entries()) await measure(megabytes, index === 0 ? 2 : 0);

function sizesOf(args: readonly string[]): readonly number[] {
  return args
    .flatMap((arg) => arg.split(','))
    .map((arg) => {
      if (/^[1-9]\d*$/.test(arg)) return Number(arg);
      throw new PlumpError('PLUMP_USAGE', `--megabytes takes whole numbers of 1 or more, not '${arg}'`);
    });
}

async function succeeds(what: string, work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    console.error(`${what}: ${messageOf(error)}`);
    return false;
  }
}

/** Returns undefined if podman fails, or has failed before. */
async function withPodman(move: () => Promise<ManualMove>): Promise<ManualMove | undefined> {
  let result: ManualMove | undefined;
  podmanWorks &&= await succeeds('podman', async () => (result = await move()));
  return result;
}

/** One move of PlumpOS and of each peer. A pre-checkpoint needs soft-dirty bits, which a native lab may lack. */
async function oneRun(megabytes: number, warmups: number) {
  const [ours] = (await ownMoves(heads, megabytes, warmups, 1)) as [Move];
  const bare = await manualMove(heads, 'bare.py', megabytes);
  const podman = await withPodman(() => manualMove(heads, 'podman.py', megabytes));
  const hasPreCheckpoint = !native && megabytes >= LARGE_MB;
  const early = hasPreCheckpoint ? await withPodman(() => preCheckpointedMove(heads, megabytes)) : undefined;
  console.error(JSON.stringify({ megabytes, bare, podman, preCheckpointed: early }));
  return { pause: ours.seenMs / 1000, whole: ours.totalMs / 1000, bare, podman, early };
}

async function measure(megabytes: number, warmups: number): Promise<void> {
  const count = values.runs ?? (native ? 5 : megabytes >= LARGE_MB ? 1 : 3);
  const runs: Awaited<ReturnType<typeof oneRun>>[] = [];
  while (runs.length < count) runs.push(await oneRun(megabytes, native ? 2 : runs.length === 0 ? warmups : 0));
  const peers = { bare: 'bare CRIU and a TLS copy', podman: 'podman', early: 'podman after a pre-checkpoint' } as const;
  for (const [peer, name] of Object.entries(peers) as [keyof typeof peers, string][])
    for (const figure of peer === 'early' ? (['pause'] as const) : (['pause', 'whole'] as const)) {
      const pairs = runs.flatMap(({ [figure]: ours, [peer]: move }) =>
        move ? [[ours, move.dump + move.copy + move.restore] as const] : [],
      );
      const what = `${figure === 'pause' ? 'Pause' : 'Whole move'} of ${megabytes} MB, against ${name}`;
      const goal = (native && peer === 'bare' ? GOALS[figure]?.[megabytes] : undefined) ?? '';
      if (pairs.length > 0) printPairs({ what, unit: 's', goal }, pairs);
    }
}
