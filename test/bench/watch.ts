// `plumpos bench watch`: measures on the host what it costs to watch idle processes for `plumpos auto` and /run/hpc.
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { systemClock } from '#runtime/common/base/clock.ts';
import { AutoCapture } from '#runtime/policy/capture/auto-capture.ts';
import { inspect } from '#runtime/policy/capture/inspect.ts';
import { ProcessList } from '#runtime/policy/capture/process-list.ts';
import { processFiles } from '#runtime/agent/hpc/core/job-files.ts';
import { HpcDirectory } from '#runtime/agent/hpc/hpc-directory.ts';
import { parseBenchOptions } from './bench-options.ts';
import { hostText } from './host-text.ts';

const values = await parseBenchOptions({
  name: 'watch',
  summary: 'measure the CPU time that watching idle processes takes',
  options: {
    processes: { type: 'integer', min: 1, default: 1000, help: 'number of idle processes' },
    seconds: { type: 'integer', min: 1, default: 90, help: 'duration of each measurement' },
  },
});

/** Root's processes are not watched, so root starts them as this user. */
const USER = 54_321;
const uid = process.getuid?.() || USER;
const [file, ...args] = endsWithUs(['sleep', 'infinity'], 'KILL');
const idle = Array.from({ length: values.processes }, () => spawn(file, args, { stdio: 'ignore', cwd: '/', uid }));
const pids = new Set(idle.map(({ pid }) => pid));
const clock = systemClock();
const demand = { cpus: 1, speed: 1000 };
let work = 0;

using _auto = new AutoCapture({
  clock,
  loads: () => ({ here: { ...demand, work }, targets: [{ ...demand, work: 0, overlay: 'idle' }] }),
  isWanted: ({ pid }) => pids.has(pid),
  send: async () => 'stays',
});
using list = new ProcessList({
  clock,
  isOrdinary: ({ pid }) => pids.has(pid),
  reasonsOf: (process) => inspect(process, { unexported: [], isQuick: true }).then(() => []),
});
const root = mkdtempSync(path.join(os.tmpdir(), 'plumpos-watch-'));
const directory = new HpcDirectory(root, clock, () => {});
const show = () => directory.show(list.all().flatMap((process) => processFiles({ ...process, locked: false })));
const refresh = setInterval(show, 1000);

console.log(`| measured | value | aim |\n|---|---|---|\n| host | ${hostText()} | |`);
await measure('while the processes are new');
await measure('idle machine');
work = 200;
await measure('busy machine, and another member is idle');
clearInterval(refresh);
directory[Symbol.dispose]();
rmSync(root, { recursive: true });
for (const child of idle) child.kill('SIGKILL');

async function measure(what: string): Promise<void> {
  const before = process.cpuUsage();
  await wait(values.seconds * 1000);
  const { user, system } = process.cpuUsage(before);
  console.log(`| ${what} | ${((user + system) / 1e4 / values.seconds).toFixed(2)} % of a CPU | < 0.5 % |`);
}
