// Measures what one host asks of home for Python with pandas in the user's directory.
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { compare, printPairs } from '../comparison.ts';
import { type HomeLink, SETTLE_MS } from './home-link.ts';

const BLAS = '/usr/lib/x86_64-linux-gnu/openblas-serial';
const IMPORT = `env PYTHONPATH=$PWD/env LD_LIBRARY_PATH=$PWD/env python3 -c '
import numpy, pandas; print("/bench/env/" in numpy.__file__ and "/bench/env/" in pandas.__file__)'`;
/** Ten seconds more than the default linger. */
const IDLE_SECONDS = 40;
/** Home's counters may lag behind the end of a job. */
const COUNTER_DELAY_MS = 2000;

export async function measureLinger(link: HomeLink, runs: number): Promise<void> {
  await installEnvironment(link);
  await using _slow = await link.slowDown();
  const pairs: [number, number][] = [];
  while (pairs.length < runs) {
    await link.heads.coolDown();
    const cold = await link.sentMB(() => runImport(link));
    await link.heads.lab.pause(IDLE_SECONDS * 1000);
    pairs.push([await link.sentMB(() => runImport(link)), cold]);
  }
  const what = `Python with pandas in the user's directory after ${IDLE_SECONDS} idle seconds, against a cold host`;
  printPairs({ what, unit: 'MB from home', goal: '≤ 0.05' }, pairs);
}

export async function measureRoundTrips(link: HomeLink, runs: number): Promise<void> {
  await installEnvironment(link);
  await compare(runs, {
    what: 'A warm job of Python with pandas in a declared environment, against an undeclared one',
    unit: 'round trips',
    goal: '≤ 150 round trips',
    async ours() {
      await link.atHome('plumpos mounts --installed $PWD/env');
      try {
        return await warmRoundTrips(link);
      } finally {
        await link.atHome('plumpos mounts --remove $PWD/env');
      }
    },
    peer: () => warmRoundTrips(link),
  });
}

/** Counts the third job on a host. The two that warm it up have the unlimited link, to save time. */
async function warmRoundTrips(link: HomeLink): Promise<number> {
  const { lab, home } = link.heads;
  const count = async () => {
    await lab.pause(COUNTER_DELAY_MS);
    return ((await lab.answer(home.name, '/v1/file-traffic', { user: 'alice' })) as { roundTrips: number }).roundTrips;
  };
  await link.heads.coolDown();
  await runImport(link);
  await runImport(link);
  await using _slow = await link.slowDown();
  const before = await count();
  await runImport(link);
  return (await count()) - before;
}

function runImport(link: HomeLink): Promise<void> {
  return link.runOn(link.heads.hosts.slice(0, 1), IMPORT, 'True\n');
}

/** Copies Debian's packages into alice's directory, unless that is done. The import at home compiles them. */
async function installEnvironment(link: HomeLink): Promise<void> {
  const { lab } = link.heads;
  if ((await link.atHome('ls')).split('\n').includes('env')) return;
  await installPrograms(lab, await packedPrograms(['libopenblas0-serial', 'python3-pandas']));
  await link.atHome(`cp -a /usr/lib/python3/dist-packages env && cp -L ${BLAS}/*.so.? env && ${IMPORT}`);
  await lab.pause(SETTLE_MS);
}
