// Compares the failure detection times of PlumpOS and serf on the same busy PCs.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import type { LabUnderTest } from '../../helpers/lab/lab.ts';
import { type Head, HeadsLab } from '../heads-lab.ts';
import { hostText } from '../host-text.ts';

const HEADS = 5;
/** The number of heads whose power is cut, one after the other. */
const KILLED = 2;
const HEAD_MB = 1024;
const READY_SECONDS = 180;
const DEAD_SECONDS = 120;
/** Time for both detectors to learn all members under full CPU load. */
const SETTLE_MS = 20_000;
const CLOCK_SAMPLES = 5;
const DETECTORS = ['plumpos', 'serf'] as const;

/** A line of deaths.py: the detector, the dead member, and the Unix time by that head's clock. */
type Line = readonly [who: string, name: string, at: string];

/** Prints how soon the survivors declare a member dead after it loses power. */
export async function detection(): Promise<void> {
  const tools = await openTools('serf', { env: process.env, notice: (text) => console.error(text) });
  await using headsLab = await HeadsLab.open(HEADS, { hostMB: HEAD_MB });
  const { lab } = headsLab;
  const alive = [headsLab.home, ...headsLab.hosts];
  const offsets = new Map<string, number>();
  for (const { name } of alive) offsets.set(name, await clockOffset(lab, name));
  await startWatching(headsLab, alive, readFileSync(tools.path('usr/bin/serf')));
  await lab.pause(SETTLE_MS);

  console.log(
    '| power cut from | others | dead to PlumpOS after | to serf after | serf ÷ PlumpOS |\n|---|---|---|---|---|',
  );
  for (let k = 0; k < KILLED; k++) {
    const victim = alive.pop() as Head;
    const killedMs = await cutPower(lab, victim);
    const seconds = { plumpos: [] as number[], serf: [] as number[] };
    for (const { name } of alive) {
      const both = (all: readonly Line[]) =>
        DETECTORS.every((detector) => deathIn(all, detector, victim) !== undefined);
      const lines = await untilSeen(lab, name, both, DEAD_SECONDS);
      const from = (killedMs + (offsets.get(name) ?? 0)) / 1000;
      for (const detector of DETECTORS) seconds[detector].push((deathIn(lines, detector, victim) ?? 0) - from);
    }
    const ratio = (mean(seconds.serf) / mean(seconds.plumpos)).toFixed(2);
    console.log(
      `| ${victim.name} | ${alive.length} | ${spread(seconds.plumpos)} | ${spread(seconds.serf)} | ${ratio} |`,
    );
  }
  console.log(`\nSeconds: first, mean and last of the others. Host: ${hostText()}.`);
  // A reused lab stays up, so stop the busy loops and serf.
  for (const { name } of alive) await lab.on(name, 'sh', '-c', 'kill $(cat /home/alice/bench/deaths.pid)');
}

/** Starts deaths.py on each head and waits until both detectors are ready. */
async function startWatching(headsLab: HeadsLab, heads: readonly Head[], serf: Uint8Array): Promise<void> {
  for (const head of heads) {
    await headsLab.copyFixtures(head, ['deaths.py']);
    await headsLab.write(head.name, 'bench/serf', serf);
    const watch = `python3 deaths.py ${head.address} ${headsLab.home.address}`;
    const script = `cd /home/alice/bench; chmod +x serf; ${watch} >deaths.log 2>&1 & echo $! >deaths.pid`;
    await headsLab.lab.on(head.name, 'sh', '-c', script);
  }
  const both = (lines: readonly Line[]) => DETECTORS.every((detector) => lines.some((line) => line[0] === detector));
  for (const { name } of heads) await untilSeen(headsLab.lab, name, both, READY_SECONDS);
}

/** Kills the head's QEMU and returns the time by this machine's clock, in milliseconds. */
async function cutPower(lab: LabUnderTest, { name }: Head): Promise<number> {
  const pid = (await lab.list()).find((machine) => machine.name === name)?.pid;
  if (pid === undefined) throw new Error(`cannot cut the power of ${name}: it is not running`);
  const now = Date.now();
  process.kill(pid, 'SIGKILL');
  return now;
}

async function untilSeen(
  lab: LabUnderTest,
  name: string,
  good: (lines: readonly Line[]) => boolean,
  seconds: number,
): Promise<readonly Line[]> {
  const readLog = async () => {
    const text = await lab.on(name, 'cat', '/home/alice/bench/deaths.log');
    return text.split('\n').map((line): Line => {
      const [detector = '', member = '', at = ''] = line.split(' ');
      return [detector, member, at];
    });
  };
  const lines = await lab.poll(readLog, good, seconds);
  if (!good(lines))
    throw new Error(`timed out after ${seconds} s on ${name}; log: ${lines.map((line) => line.join(' ')).join('; ')}`);
  return lines;
}

function deathIn(lines: readonly Line[], detector: string, { name }: Head): number | undefined {
  const found = lines.find((line) => line[0] === detector && line[1] === name);
  return found && Number(found[2]);
}

/** Returns how many milliseconds a machine's clock is ahead of ours, from the sample with the shortest round trip. */
async function clockOffset(lab: LabUnderTest, name: string): Promise<number> {
  let best = { took: Number.POSITIVE_INFINITY, offset: 0 };
  for (let k = 0; k < CLOCK_SAMPLES; k++) {
    const from = Date.now();
    const there = Number(await lab.on(name, 'date', '+%s%3N'));
    const took = Date.now() - from;
    if (took < best.took) best = { took, offset: there - from - took / 2 };
  }
  return best.offset;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function spread(values: readonly number[]): string {
  return [Math.min(...values), mean(values), Math.max(...values)].map((value) => value.toFixed(1)).join(' / ');
}
