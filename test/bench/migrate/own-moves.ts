// Times the migrations of PlumpOS.
import type { MoveReport } from '#runtime/common/model/job/job.ts';
import type { HeadsLab } from '../heads-lab.ts';

/** A migration's report, with the longest gap in the job's output. */
export type Move = MoveReport & { readonly seenMs: number };

/** Moves a program back and forth between the two hosts. The first `warmups` moves are not reported. */
export async function ownMoves(heads: HeadsLab, megabytes: number, warmups: number, count: number): Promise<Move[]> {
  const [from, to] = heads.hosts.map(({ name }) => name);
  const command = `cd bench && python3 moves.py ${megabytes} ${from} ${to} ${warmups} ${count}`;
  const moves = JSON.parse(await heads.as(heads.home.name, command)) as Move[];
  console.error(JSON.stringify({ megabytes, moves }));
  return moves;
}
