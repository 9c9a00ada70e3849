// `plumpos bench confine`: compares confined jobs with plain ones, on a node and at home.
import { LabUnderTest, nativeOr } from '../helpers/lab/lab.ts';
import { userShell } from '../helpers/lab/user-shell.ts';
import { parseBenchOptions } from './bench-options.ts';
import { compare, printHeader, RUNS_OPTION } from './comparison.ts';

const WORK = [
  { what: 'Start `true`', command: 'true', count: 150 },
  { what: 'Read 1,000 small files', command: "sh -c 'cat small/* >/dev/null'", count: 3 },
  { what: 'Write 100 MB', command: 'dd if=/dev/zero of=large bs=1M count=100 status=none', count: 4 },
];

const values = await parseBenchOptions({
  name: 'confine',
  summary: 'compare confined jobs with plain ones, on a node and at home',
  options: { runs: RUNS_OPTION },
});

await using lab = new LabUnderTest();
await lab.up('1', '--head', ...nativeOr());
const sh = userShell(lab, 'project');
await sh('mkdir small; seq 1000 | split -l 1 -a 3 - small/');

printHeader();
for (const host of ['n1', 'head'])
  for (const { what, command, count } of WORK) {
    const run = `plumpos run --on ${host} ${command}`;
    const milliseconds = async (list: string) => {
      const loop = `began=$(date +%s%N); for _ in $(seq ${count}); do ${run}; done; echo $(($(date +%s%N) - began))`;
      return Number(await sh(`set -e; plumpos confine ${list} >/dev/null; ${run}; ${loop}`)) / 1e6 / count;
    };
    await compare(values.runs, {
      what: `${what} on ${host}, confined against plain`,
      unit: 'ms',
      goal: host === 'n1' && command === 'true' ? '≤ 1.2' : '',
      ours: () => milliseconds('.'),
      peer: () => milliseconds('--off'),
    });
  }
