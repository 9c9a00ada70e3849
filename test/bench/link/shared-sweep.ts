// Compares a sweep of short jobs that share one input with GNU parallel, which copies that input to each host.
import { readFileSync } from 'node:fs';
import { openTools } from '#builder/host/open-tools.ts';
import { compare } from '../comparison.ts';
import { unpackPackages } from '../unpack-packages.ts';
import { type HomeLink, SETTLE_MS } from './home-link.ts';

const JOBS = 60;
const INPUT_MB = 20;

export async function measureSweep(link: HomeLink, runs: number): Promise<void> {
  const { heads } = link;
  const { lab, home, hosts } = heads;
  const tools = await openTools('parallel', { env: process.env, notice: (text) => console.error(text) });
  const names = [home, ...hosts].map(({ name }) => name);
  await unpackPackages(lab, names, ['rsync']);
  await heads.write(home.name, 'bench/parallel', readFileSync(tools.path('usr/bin/parallel')));
  await heads.setUpSsh();
  const addresses = hosts.map(({ address }) => address).join(' ');
  const secondsOf = async (part: string) =>
    Number(await heads.as(home.name, `nice -n 10 sh bench/shared-input.sh ${part} ${INPUT_MB} ${JOBS} ${addresses}`));
  await secondsOf('prepare');
  await lab.pause(SETTLE_MS);
  await using _slow = await link.slowDown();
  await compare(runs, {
    what: `${JOBS} short jobs on six cold hosts read one random input of ${INPUT_MB} MB, against GNU parallel with --basefile`,
    unit: 's',
    goal: '≤ 0.5',
    ours: () => heads.coolDown().then(() => secondsOf('batch')),
    peer: () => secondsOf('parallel'),
  });
}
