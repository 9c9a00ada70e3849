// `plumpos bench migrate`: compares migration times with bare CRIU and with podman in one lab.
import { messageOf, PlumpError } from '#runtime/base/errors.ts';
import type { MoveReport } from '#runtime/model/job.ts';
import { HeadsRoom } from './heads-room.ts';
import { hostText } from './host-text.ts';
import { type HandMove, handMove } from './migrate/hand-move.ts';
import { layPodman } from './migrate/podman.ts';
import { benchValues } from './bench-values.ts';

const OPTIONS = {
  runs: { type: 'integer', min: 1, default: 3, help: 'migrations per size; the minimum of each figure counts' },
  megabytes: { type: 'list', value: 'SIZE', help: 'memory sizes of the program (default: 1, 16, 64, 256)' },
} as const;

/** A migration's report, with the longest gap in the job's output. */
type Move = MoveReport & { readonly seenMs: number };

const values = await benchValues({
  name: 'migrate',
  summary: 'compare migration times with bare CRIU, a raw copy and podman',
  options: OPTIONS,
  check: ({ megabytes }) => void sizesOf(megabytes),
});
const sizes = values.megabytes.length > 0 ? sizesOf(values.megabytes) : [1, 16, 64, 256];

await using room = await HeadsRoom.open(3);
for (const head of [room.home, ...room.hosts]) {
  await room.lay(head, ['resident.c', 'moves.py', 'bare.py', 'podman.py']);
  await room.as(head.name, 'cd bench && gcc -O1 -static -o resident resident.c');
}
/** If podman fails, only its columns stay empty. */
let podmanWorks = await worked('podman', () => layPodman(room));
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

function sizesOf(words: readonly string[]): readonly number[] {
  return words
    .flatMap((word) => word.split(','))
    .map((word) => {
      if (/^[1-9]\d*$/.test(word)) return Number(word);
      throw new PlumpError('PLUMP_USAGE', `--megabytes takes whole numbers of 1 or more, not '${word}'`);
    });
}

async function worked(what: string, work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    console.error(`${what}: ${messageOf(error)}`);
    return false;
  }
}

async function measure(megabytes: number): Promise<void> {
  const [from, to] = room.hosts.map(({ name }) => name);
  const text = await room.as(room.home.name, `cd bench && python3 moves.py ${megabytes} ${from} ${to} ${values.runs}`);
  const moves = JSON.parse(text) as Move[];
  const bare: HandMove[] = [];
  const podman: HandMove[] = [];
  for (let i = 0; i < values.runs; i++) {
    bare.push(await handMove(room, 'bare.py', megabytes));
  }
  for (let i = 0; i < values.runs && podmanWorks; i++)
    podmanWorks = await worked('podman', async () => podman.push(await handMove(room, 'podman.py', megabytes)));
  console.error(JSON.stringify({ megabytes, moves, bare, podman }));
  const least = <T>(list: readonly T[], of: (one: T) => number) => Math.min(...list.map(of));
  const seen = least(moves, (move) => move.seenMs) / 1000;
  const whole = least(moves, (move) => move.totalMs) / 1000;
  const [dump, copy, restore] = [
    least(bare, (one) => one.dump),
    least(bare, (one) => one.copy),
    least(bare, (one) => one.restore),
  ];
  const byPodman = podmanWorks ? least(podman, (one) => one.dump + one.copy + one.restore) : undefined;
  const cells = [
    `${megabytes} MB`,
    ...[seen, least(moves, (move) => move.frozenMs) / 1000, whole, dump, copy, restore].map((s) => `${s.toFixed(2)} s`),
    (seen / (dump + restore)).toFixed(1),
    (seen / copy).toFixed(1),
    (whole / (dump + copy + restore)).toFixed(1),
    byPodman === undefined ? '–' : `${byPodman.toFixed(2)} s`,
    byPodman === undefined ? '–' : (byPodman / seen).toFixed(1),
  ];
  console.log(`| ${cells.join(' | ')} |`);
}
