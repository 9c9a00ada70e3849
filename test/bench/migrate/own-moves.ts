// Times the migrations of PlumpOS, and the CPU time of its agents.
import type { MoveReport } from '#runtime/model/job.ts';
import type { HeadsLab } from '../heads-lab.ts';

/** A migration's report, with the longest gap in the job's output. */
export type Move = MoveReport & { readonly seenMs: number };

/** Prints the agent's user and system time in hundredths of a second. */
const AGENT_TICKS = `awk '{ print $14 + $15 }' /proc/$(systemctl show -p MainPID --value plumpos)/stat`;

/** Moves a program back and forth between the two hosts. The first `warmups` moves are not reported. */
export async function ownMoves(heads: HeadsLab, megabytes: number, warmups: number, count: number): Promise<Move[]> {
  const [from, to] = heads.hosts.map(({ name }) => name);
  const command = `cd bench && python3 moves.py ${megabytes} ${from} ${to} ${warmups} ${count}`;
  const moves = JSON.parse(await heads.as(heads.home.name, command)) as Move[];
  console.error(JSON.stringify({ megabytes, moves }));
  return moves;
}

/** Returns the CPU seconds of all three agents for each move. They include a share of the job's start and end. */
export async function agentSecondsPerMove(heads: HeadsLab, megabytes: number, count: number): Promise<number> {
  const before = await agentSeconds(heads);
  await ownMoves(heads, megabytes, 0, count);
  return ((await agentSeconds(heads)) - before) / count;
}

async function agentSeconds({ lab, home, hosts }: HeadsLab): Promise<number> {
  const ticks = await Promise.all([home, ...hosts].map(({ name }) => lab.on(name, 'sh', '-c', AGENT_TICKS)));
  return ticks.reduce((sum, text) => sum + Number(text), 0) / 100;
}
