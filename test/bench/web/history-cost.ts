// Measures the CPU time and the file size of a head's history, by recording on a virtual clock into a real file.
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { VirtualClock } from '#runtime/policy/balance/simulator/virtual-clock.ts';
import { History } from '#runtime/policy/history/history.ts';
import type { JobView } from '#runtime/common/model/job/job.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { tableText } from '#runtime/common/terminal/table.ts';

const MINUTES = 70;
const HOUR_MS = 3_600_000;

async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

async function measure(file: string, memberCount: number, jobCount: number): Promise<string[]> {
  const clock = new VirtualClock();
  const figures = { load: 123, utilisation: 100, freeMB: 4321, memoryMB: 16_384 };
  const members = Array.from(
    { length: memberCount },
    (_, at) => ({ name: `plump-${1000 + at}`, ...figures }) as NodeView,
  );
  const job = { uid: 1000, host: 'plump-1000', moves: 0, cpuMs: 0, memoryBytes: 2 ** 27, argv: ['./fold', 'a.pdb'] };
  const jobs = Array.from({ length: jobCount }, (_, pid) => ({ ...job, pid, id: `job-${pid}` }) as unknown as JobView);
  let offsetMs = 0;
  using history = new History({
    file,
    clock: {
      now: () => clock.now(),
      wall: () => clock.wall() + offsetMs,
      after: (ms, action) => clock.after(ms, action),
    },
    members: () => members,
    jobs: () => jobs.map((view) => ({ ...view, cpuMs: clock.now() })),
    queuedUsers: () => [],
    publish: (_, text) => console.error(text),
  });
  const recordMs = await cpuMsOf(async () => {
    for (let minute = 0; minute < MINUTES; minute++) await turn(clock.pass(60_000));
  });
  const lastHour = { from: clock.wall() - HOUR_MS, to: clock.wall() };
  const queryMs = await cpuMsOf(async () => JSON.stringify(await history.viewFor(0).samples(lastHour)));
  // One sample per hour fills all three resolutions.
  for (let hour = 0; hour < 750; hour++, offsetMs += HOUR_MS) await turn(clock.pass(5000));
  const megabytes = (statSync(file).size + statSync(`${file}-wal`).size) / 1e6;
  const percent = (100 * recordMs) / (MINUTES * 60_000);
  return [
    `${memberCount}`,
    `${jobCount}`,
    `${percent.toFixed(3)} %`,
    `${queryMs.toFixed(0)} ms`,
    `${megabytes.toFixed(1)} MB`,
  ];
}

const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-bench-'));
try {
  const rows = [await measure(path.join(directory, 'a'), 14, 56), await measure(path.join(directory, 'b'), 200, 250)];
  console.log('The history:');
  console.log(tableText([['MEMBERS', 'JOBS', 'CPU TO RECORD', 'CPU TO READ AN HOUR', 'FILES AFTER 30 DAYS'], ...rows]));
} finally {
  rmSync(directory, { recursive: true });
}
