// Measures what a job fetches from home when its host has run the same program before.
import { setTimeout as wait } from 'node:timers/promises';
import { OVERLAY_DEVICE } from '#runtime/network/overlay/linux/wireguard.ts';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { HomefsRig } from '../../helpers/jobs/homefs-rig.ts';
import { compare, printPairs } from '../comparison.ts';
import type { Head, HeadsLab } from '../heads-lab.ts';

const LIBRARIES = '/usr/lib/x86_64-linux-gnu/openblas-serial';
const IMPORT = `env PYTHONPATH=$PWD/site LD_LIBRARY_PATH=$PWD/site:${LIBRARIES} python3 -c '
import time; start = time.perf_counter(); import numpy; assert "/site/" in numpy.__file__; print(time.perf_counter() - start)'`;
const COMPILE = 'gcc -O2 -c unit.c';
const UNPACKED_FILES = 2000;
const LISTED_FILES = 20_000;

export interface WarmHostOptions {
  readonly runs: number;
  readonly idleSeconds: number;
}

/** Prints the rows for NumPy, a compile, an archive and a listing. The peer of a byte count is the same job on a cold host. */
export async function measureWarmHost(
  heads: HeadsLab,
  host: Head,
  { runs, idleSeconds }: WarmHostOptions,
): Promise<void> {
  const atHome = (command: string) => heads.as(heads.home.name, `cd bench && ${command}`);
  const onHost = (command: string) => atHome(`plumpos run --on ${host.name} ${command}`);
  const fetchedMB = async (command: string) => {
    const before = await bytesFromHome(heads, host);
    await onHost(command);
    return ((await bytesFromHome(heads, host)) - before) / 1e6;
  };
  const coldMB = (command: string) => heads.coolDown().then(() => fetchedMB(command));

  await installPrograms(heads.lab, await packedPrograms(['libopenblas0-serial', 'python3-numpy']));
  await heads.copyFixtures(heads.home, ['unit.c']);
  await atHome(`mkdir -p site && cp -a /usr/lib/python3/dist-packages/numpy site && cp -L ${LIBRARIES}/*.so.? site`);
  await atHome(IMPORT);

  const imports: [number, number][] = [];
  while (imports.length < runs) {
    const cold = await coldMB(IMPORT);
    imports.push([await fetchedMB(IMPORT), cold]);
  }
  printPairs(
    { what: "NumPy from the user's directory, against a cold host", unit: 'MB from home', goal: '≤ 1 MB' },
    imports,
  );
  await compare(runs, {
    what: 'The same import, against home',
    unit: 's',
    goal: '≤ 3.5',
    ours: async () => Number(await onHost(IMPORT)),
    peer: async () => Number(await atHome(IMPORT)),
  });

  const cold = await coldMB(COMPILE);
  await wait(idleSeconds * 1000);
  const what = `A compile after ${idleSeconds} idle seconds, against a cold host`;
  printPairs({ what, unit: 'MB from home', goal: '≤ 1 MB' }, [[await fetchedMB(COMPILE), cold]]);

  const unpacking = {
    what: `Unpacking ${UNPACKED_FILES} files, against their number`,
    unit: 'requests',
    goal: '≤ 2.25',
  };
  const archive = `mkdir in out; for i in {1..${UNPACKED_FILES}}; do mkdir -p in/$((i % 40)); seq 500 >in/$((i % 40))/$i; done
    tar -cf archive in`;
  printPairs(unpacking, [[await requestsOf(archive, 'tar -C host/out -xf home/archive'), UNPACKED_FILES]]);

  const listing = { what: `ls -l of ${LISTED_FILES} files, against their number`, unit: 'requests', goal: '≤ 0.1' };
  const files = `seq -f file%g ${LISTED_FILES} | xargs touch`;
  printPairs(listing, [[await requestsOf(files, 'ls -l host >/dev/null'), LISTED_FILES]]);
}

/** Counts all that the host's overlay has received. */
async function bytesFromHome({ lab }: HeadsLab, host: Head): Promise<number> {
  const links = await lab.on(host.name, 'ip', '-n', 'plumpos', '-json', '-stats', 'link');
  const parsed = JSON.parse(links) as { ifname: string; stats64: { rx: { bytes: number } } }[];
  const overlay = parsed.find(({ ifname }) => ifname === OVERLAY_DEVICE);
  if (overlay === undefined) throw new Error(`${host.name} has no link ${OVERLAY_DEVICE}`);
  return overlay.stats64.rx.bytes;
}

/** Only the link of the tests can count requests, so this needs no lab. */
async function requestsOf(setUpAtHome: string, command: string): Promise<number> {
  await using rig = await HomefsRig.open();
  const { link } = await rig.addHost({ host: 'home' });
  await rig.sh(`cd home; ${setUpAtHome}`);
  link.requests = [];
  const output = await rig.sh(command);
  if (output !== '') throw new Error(output);
  return link.requests.length;
}
