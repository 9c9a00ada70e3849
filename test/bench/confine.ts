// `plumpos bench confine`: compares confined jobs with plain ones on a node.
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
  summary: 'compare confined jobs with plain ones on a node',
  options: { runs: RUNS_OPTION },
});

await using lab = new LabUnderTest();
await lab.up('1', '--head', ...nativeOr());
const sh = userShell(lab, 'project');
await sh('mkdir small; seq 1000 | split -l 1 -a 3 - small/');

printHeader();
for (const { what, command, count } of WORK) {
  const run = `plumpos run --on n1 ${command}`;
  const milliseconds = async (list: string) => {
    const loop = `began=$(date +%s%N); for _ in $(seq ${count}); do ${run}; done; echo $(($(date +%s%N) - began))`;
    return Number(await sh(`set -e; plumpos confine ${list} >/dev/null; ${run}; ${loop}`)) / 1e6 / count;
  };
  await compare(values.runs, {
    what: `${what}, confined against plain`,
    unit: 'ms',
    goal: command === 'true' ? '≤ 1.2' : '',
    ours: () => milliseconds('.'),
    peer: () => milliseconds('--off'),
  });
}
