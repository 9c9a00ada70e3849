// `plumpos bench migrate`: compares migration times with bare CRIU and with podman in one lab.
import { messageOf, PlumpError } from '#runtime/base/errors.ts';
import type { MoveReport } from '#runtime/model/job.ts';
import { HeadsLab } from './heads-lab.ts';
import { hostText } from './host-text.ts';
import { type ManualMove, manualMove } from './migrate/manual-move.ts';
import { installPodman } from './migrate/podman.ts';
import { parseBenchOptions } from './bench-options.ts';

const OPTIONS = {
  runs: { type: 'integer', min: 1, default: 3, help: 'migrations per size; the minimum of each figure counts' },
  megabytes: { type: 'list', value: 'SIZE', help: 'memory sizes of the program (default: 1, 16, 64, 256)' },
} as const;

/** A migration's report, with the longest gap in the job's output. */
type Move = MoveReport & { readonly seenMs: number };

const values = await parseBenchOptions({
  name: 'migrate',
  summary: 'compare migration times with bare CRIU, a raw copy and podman',
  options: OPTIONS,
  check: ({ megabytes }) => void sizesOf(megabytes),
});
const sizes = values.megabytes.length > 0 ? sizesOf(values.megabytes) : [1, 16, 64, 256];

await using heads = await HeadsLab.open(3);
for (const head of [heads.home, ...heads.hosts]) {
  await heads.copyFixtures(head, ['resident.c', 'moves.py', 'bare.py', 'podman.py']);
  await heads.as(head.name, 'cd bench && gcc -O1 -static -o resident resident.c');
}
/** If podman fails, only its columns stay empty. */
let podmanWorks = await succeeds('podman', () => installPodman(heads));
console.log(`host: ${hostText()}\n`);
const COLUMNS = [
  'resident',
  'silence',
  'frozen, by CRIU',
  'whole move',
  'bare dump',
  'copy',
  'restore',
  'silence ÷ (dump + restore)',
  'silence ÷ copy',
  'whole ÷ (dump + copy + restore)',
  'podman checkpoint + copy + restore',
  'podman ÷ silence',
];
console.log(`| ${COLUMNS.join(' | ')} |\n|${'---|'.repeat(COLUMNS.length)}`);
for (const megabytes of sizes) await measure(megabytes);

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

async function measure(megabytes: number): Promise<void> {
  const [from, to] = heads.hosts.map(({ name }) => name);
  const text = await heads.as(
    heads.home.name,
    `cd bench && python3 moves.py ${megabytes} ${from} ${to} ${values.runs}`,
  );
  const moves = JSON.parse(text) as Move[];
  const bare: ManualMove[] = [];
  const podman: ManualMove[] = [];
  for (let i = 0; i < values.runs; i++) {
    bare.push(await manualMove(heads, 'bare.py', megabytes));
  }
  for (let i = 0; i < values.runs && podmanWorks; i++)
    podmanWorks = await succeeds('podman', async () => podman.push(await manualMove(heads, 'podman.py', megabytes)));
  console.error(JSON.stringify({ megabytes, moves, bare, podman }));
  const minOf = <T>(list: readonly T[], of: (move: T) => number) => Math.min(...list.map(of));
  const pause = minOf(moves, (move) => move.seenMs) / 1000;
  const whole = minOf(moves, (move) => move.totalMs) / 1000;
  const [dump, copy, restore] = [
    minOf(bare, (move) => move.dump),
    minOf(bare, (move) => move.copy),
    minOf(bare, (move) => move.restore),
  ];
  const byPodman = podmanWorks ? minOf(podman, (move) => move.dump + move.copy + move.restore) : undefined;
  const cells = [
    `${megabytes} MB`,
    ...[pause, minOf(moves, (move) => move.frozenMs) / 1000, whole, dump, copy, restore].map(
      (s) => `${s.toFixed(2)} s`,
    ),
    (pause / (dump + restore)).toFixed(1),
    (pause / copy).toFixed(1),
    (whole / (dump + copy + restore)).toFixed(1),
    byPodman === undefined ? '–' : `${byPodman.toFixed(2)} s`,
    byPodman === undefined ? '–' : (byPodman / pause).toFixed(1),
  ];
  console.log(`| ${cells.join(' | ')} |`);
}
