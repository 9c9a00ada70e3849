// `plumpos bench files`: compares a job's access to a large file at home with plain TCP through the same overlay.
// With --warm it measures the host's caches instead.
import type { Status } from '#runtime/common/model/member/status.ts';
import { parseBenchOptions } from './bench-options.ts';
import { compare, printHeader, RUNS_OPTION } from './comparison.ts';
import { measureWarmHost } from './files/warm-host.ts';
import { type Head, HeadsLab } from './heads-lab.ts';

const values = await parseBenchOptions({
  name: 'files',
  summary: 'compare reading and writing a large file at home with plain TCP through the overlay',
  options: {
    megabytes: { type: 'integer', min: 1, default: 1024, help: 'size of the file' },
    warm: { type: 'flag', help: 'measure what a warm host fetches instead' },
    idle: { type: 'integer', min: 0, default: 300, help: 'seconds without a job before the compile of --warm' },
    runs: RUNS_OPTION,
  },
});

await using heads = await HeadsLab.open(2, { native: true });
const { lab, home } = heads;
const [host] = heads.hosts as [Head];
for (const head of [home, host]) await heads.copyFixtures(head, ['transfer.py']);

printHeader();
if (values.warm) await measureWarmHost(heads, host, { runs: values.runs, idleSeconds: values.idle });
else
  for (const [part, from, to] of [
    ['write', host, home],
    ['read', home, host],
  ] as const)
    await compare(values.runs, {
      what: `A job's ${part} of ${values.megabytes} MB, against plain TCP`,
      unit: 'MB/s',
      goal: '≥ 0.7',
      ours: () => heads.coolDown().then(() => jobRate(part)),
      peer: () => tcpRate(from, to),
    });

async function jobRate(part: string): Promise<number> {
  const script = `cd bench && plumpos run --on ${host.name} python3 transfer.py ${part} ${values.megabytes}`;
  return Number(await heads.as(home.name, script));
}

async function tcpRate(from: Head, to: Head): Promise<number> {
  const { overlay } = (await lab.answer(to.name, '/v1/status')) as Status;
  const inOverlay = ({ name }: Head, ...argv: string[]) => lab.on(name, 'nsenter', '--net=/run/netns/plumpos', ...argv);
  const transfer = (head: Head, part: string) =>
    inOverlay(head, 'python3', '/home/alice/bench/transfer.py', part, `${values.megabytes}`, overlay);
  const received = transfer(to, 'receive');
  await lab.until(
    () => inOverlay(to, 'ss', '--no-header', '--listening', '--tcp', 'sport', '=', ':32767'),
    (listeners) => listeners !== '',
  );
  const [rate] = await Promise.all([transfer(from, 'send'), received]);
  return Number(rate);
}
