// `plumpos bench migrate`: compares migration times with bare CRIU and with podman in one lab.
import { messageOf, PlumpError } from '#runtime/base/errors.ts';
import type { MoveReport } from '#runtime/model/job.ts';
import { HeadsLab } from './heads-lab.ts';
import { hostText } from './host-text.ts';
import { type ManualMove, manualMove, preCheckpointedMove } from './migrate/manual-move.ts';
import { installPodman } from './migrate/podman.ts';
import { parseBenchOptions } from './bench-options.ts';

const OPTIONS = {
  runs: { type: 'integer', min: 1, help: 'migrations per size; the fastest counts (default: 3, and 1 from 64 MB on)' },
  megabytes: { type: 'list', value: 'SIZE', help: 'memory sizes of the program (default: 1, 256)' },
} as const;
/** From this size on, each migration takes long enough to be measured once, and podman also gets a pre-checkpoint. */
const LARGE_MB = 64;

/** A migration's report, with the longest gap in the job's output. */
type Move = MoveReport & { readonly seenMs: number };

const values = await parseBenchOptions({
  name: 'migrate',
  summary: 'compare migration times with bare CRIU, a raw copy and podman',
  options: OPTIONS,
  check: ({ megabytes }) => void sizesOf(megabytes),
});
const sizes = values.megabytes.length > 0 ? sizesOf(values.megabytes) : [1, 256];

await using heads = await HeadsLab.open(3);
await Promise.all(
  [heads.home, ...heads.hosts].map(async (head) => {
    await heads.copyFixtures(head, ['resident.c', 'moves.py', 'bare.py', 'podman.py']);
    await heads.as(head.name, 'cd bench && gcc -O1 -static -o resident resident.c');
  }),
);
/** If podman fails, only its columns stay empty. */
let podmanWorks = await succeeds('podman', () => installPodman(heads));
console.log(`host: ${hostText()}\n`);
const COLUMNS = [
  'memory',
  'pause',
  'whole move',
  'bare dump + restore',
  'plain copy',
  'podman',
  'podman with pre-checkpoint',
  'podman ÷ pause',
  'with pre-checkpoint ÷ pause',
];
console.log(`| ${COLUMNS.join(' | ')} |\n|${'---|'.repeat(COLUMNS.length)}`);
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

/** Repeats a migration with podman. Returns no results if podman fails. */
async function withPodman(runs: number, move: () => Promise<ManualMove>): Promise<ManualMove[]> {
  const moves: ManualMove[] = [];
  for (let i = 0; i < runs && podmanWorks; i++)
    podmanWorks = await succeeds('podman', async () => moves.push(await move()));
  return moves;
}

async function measure(megabytes: number, warmups: number): Promise<void> {
  const [from, to] = heads.hosts.map(({ name }) => name);
  const isLarge = megabytes >= LARGE_MB;
  const runs = values.runs ?? (isLarge ? 1 : 3);
  const command = `cd bench && python3 moves.py ${megabytes} ${from} ${to} ${warmups} ${runs}`;
  const moves = JSON.parse(await heads.as(heads.home.name, command)) as Move[];
  console.error(JSON.stringify({ megabytes, moves }));
  const podman = await withPodman(runs, () => manualMove(heads, 'podman.py', megabytes));
  console.error(JSON.stringify({ megabytes, podman }));
  const early = await withPodman(isLarge ? runs : 0, () => preCheckpointedMove(heads, megabytes));
  if (isLarge) console.error(JSON.stringify({ megabytes, preCheckpointed: early }));
  const bare: ManualMove[] = [];
  for (let i = 0; i < runs; i++) bare.push(await manualMove(heads, 'bare.py', megabytes));
  const minOf = <T>(list: readonly T[], of: (move: T) => number) => Math.min(...list.map(of));
  const pause = minOf(moves, (move) => move.seenMs) / 1000;
  const byPodman = [podman, early].map((list) => minOf(list, (move) => move.dump + move.copy + move.restore));
  const seconds = [
    pause,
    minOf(moves, (move) => move.totalMs) / 1000,
    minOf(bare, (move) => move.dump + move.restore),
    minOf(bare, (move) => move.copy),
    ...byPodman,
  ];
  const cells = [
    `${megabytes} MB`,
    ...seconds.map((s) => (Number.isFinite(s) ? `${s.toFixed(2)} s` : '–')),
    ...byPodman.map((s) => (Number.isFinite(s) ? (s / pause).toFixed(1) : '–')),
  ];
  console.log(`| ${cells.join(' | ')} |`);
}
