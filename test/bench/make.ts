// `plumpos bench make`: builds Lua on one PC, across the cluster with `plumpos sh`, with distcc and with icecream.
import os from 'node:os';
import { upstreamTarball } from '../helpers/builder/upstream-tarball.ts';
import { parseBenchOptions } from './bench-options.ts';
import { printHeader, printPairs, RUNS_OPTION } from './comparison.ts';
import { HeadsLab } from './heads-lab.ts';
import { unpackPackages } from './unpack-packages.ts';

const OPTIONS = {
  hosts: { type: 'integer', min: 1, default: 3, help: 'number of PCs beside home' },
  objects: { type: 'integer', min: 1, default: 34, help: "number of Lua's 34 objects to build" },
  runs: RUNS_OPTION,
} as const;

/** The share of this machine's CPUs that all members together may use. The rest is for the lab's network. */
const LAB_SHARE = 0.9;
/** All compilers run at this nice value. It stands in for the CPU weight of PlumpOS's services, which the lab lacks. */
const NICE = 10;

/** What test/fixtures/bench/builds.py prints. */
interface Build {
  readonly seconds: number;
  /** A hash of all object files. */
  readonly digest: string;
}

const values = await parseBenchOptions({
  name: 'make',
  summary: "compare a build by make -j SHELL='plumpos sh' with one PC, distcc and icecream",
  options: OPTIONS,
});
const tarball = await upstreamTarball('lua5.4');

await using heads = await HeadsLab.open(1 + values.hosts, { native: true, balanced: true, hostMB: 1024 });
const { lab, home, hosts } = heads;
await heads.copyFixtures(home, ['builds.py']);
await lab.ok('copy', tarball, `${home.name}:/home/alice/bench/lua.tar`);
const names = [home, ...hosts].map(({ name }) => name);
await unpackPackages(lab, names, ['distcc', 'icecc', 'g++']);
await startPeers();
const speed = Math.min(1, (LAB_SHARE * os.availableParallelism()) / names.length);
for (const name of names) await lab.ok('speed', speed.toFixed(2), name);

printHeader();
const alone = await build('alone');
// icecream first packs its compiler and sends it to each PC.
await secondsOf('icecream');
// Without working daemons, icecream compiles everything at home and reports no error.
const compilers = await Promise.all(hosts.map(({ name }) => lab.on(name, 'find', '/var/cache/icecc', '-name', 'cc1')));
if (compilers.every((found) => found === '')) throw new Error('icecream has not used any other PC');
const runs: Record<'cold' | 'warm' | 'distcc' | 'icecream', number>[] = [];
while (runs.length < values.runs) {
  await heads.coolDown();
  const [cold, warm] = [await secondsOf('plumpos'), await secondsOf('plumpos')];
  runs.push({ cold, warm, distcc: await secondsOf('distcc'), icecream: await secondsOf('icecream') });
}
for (const [state, peer, goal] of [
  ['warm', 'distcc', '≤ 0.95'],
  ['cold', 'distcc', '≤ 1.15'],
  ['warm', 'icecream', '≤ 1'],
] as const)
  printPairs(
    {
      what: `Lua by \`make -j SHELL='plumpos sh'\` on ${names.length} members, ${state}, against ${peer}`,
      unit: 's',
      goal,
    },
    runs.map((run) => [run[state], run[peer]]),
  );
console.log(`\nHome alone, at ${speed.toFixed(2)} of a CPU: ${alone.seconds.toFixed(1)} s`);

async function startPeers(): Promise<void> {
  const detached = '</dev/null >/dev/null 2>&1';
  const distccd = `distccd --daemon --nice ${NICE} --enable-tcp-insecure --allow ${home.address} --log-file /tmp/distccd.log`;
  for (const { name } of hosts) await heads.as(name, `${distccd} ${detached}`);
  await lab.on(home.name, 'sh', '-c', `icecc-scheduler -d -u nobody ${detached}`);
  for (const name of names) {
    const options = `-m ${name === home.name ? 1 : 2} -s ${home.address} -u nobody --nice ${NICE} -b /var/cache/icecc`;
    await lab.on(name, 'install', '-d', '-o', 'nobody', '-g', 'nogroup', '/var/cache/icecc', '/run/icecc');
    await lab.on(name, 'sh', '-c', `iceccd -d ${options} -l /tmp/iceccd.log ${detached}`);
  }
}

async function secondsOf(method: string): Promise<number> {
  const { seconds, digest } = await build(method);
  if (digest !== alone.digest) throw new Error(`the objects of ${method} differ from those that home built alone`);
  return seconds;
}

async function build(method: string): Promise<Build> {
  const addresses = hosts.map(({ address }) => address).join(' ');
  const script = `cd bench && nice -n ${NICE} python3 builds.py ${method} ${values.objects} ${addresses}`;
  return JSON.parse(await heads.as(home.name, script)) as Build;
}
