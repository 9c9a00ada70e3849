// `plumpos bench make`: builds Lua on one PC, across the cluster with `plumpos sh`, and with distcc.
import { upstreamTarball } from '../helpers/upstream-tarball.ts';
import { parseBenchOptions } from './bench-options.ts';
import { compare, printHeader, RUNS_OPTION } from './comparison.ts';
import { HeadsLab } from './heads-lab.ts';
import { unpackPackages } from './unpack-packages.ts';

const OPTIONS = {
  hosts: { type: 'integer', min: 1, default: 1, help: 'number of PCs beside home' },
  objects: { type: 'integer', min: 1, default: 34, help: "number of Lua's 34 objects to build" },
  runs: RUNS_OPTION,
} as const;

/** What test/fixtures/bench/builds.py prints. */
interface Build {
  readonly seconds: number;
  /** A hash of all object files. */
  readonly digest: string;
}

const values = await parseBenchOptions({
  name: 'make',
  summary: "compare a build by make -j SHELL='plumpos sh' with one PC and with distcc",
  options: OPTIONS,
});
const tarball = await upstreamTarball('lua5.4');

await using heads = await HeadsLab.open(1 + values.hosts, { native: true, balanced: true, hostMB: 1024 });
const { lab, home, hosts } = heads;
await heads.copyFixtures(home, ['builds.py']);
await lab.ok('copy', tarball, `${home.name}:/home/alice/bench/lua.tar`);
await unpackPackages(
  lab,
  [home, ...hosts].map(({ name }) => name),
  ['distcc'],
);
const serve = `distccd --daemon --enable-tcp-insecure --allow ${home.address} --log-file /tmp/distccd.log`;
await Promise.all(hosts.map(({ name }) => heads.as(name, `${serve} </dev/null >/dev/null 2>&1`)));

printHeader();
const alone = await build('alone');
const secondsOf = async (method: string) => {
  const { seconds, digest } = await build(method);
  if (digest !== alone.digest) throw new Error(`the objects of ${method} differ from those that home built alone`);
  return seconds;
};
await compare(values.runs, {
  what: "Lua by `make -j SHELL='plumpos sh'`, cold, against distcc",
  unit: 's',
  goal: '≤ 1.1',
  ours: () => heads.coolDown().then(() => secondsOf('plumpos')),
  peer: () => secondsOf('distcc'),
});
console.log(`\nHome alone: ${alone.seconds.toFixed(1)} s`);

async function build(method: string): Promise<Build> {
  const addresses = hosts.map(({ address }) => address).join(' ');
  const script = `cd bench && python3 builds.py ${method} ${values.objects} ${addresses}`;
  return JSON.parse(await heads.as(home.name, script)) as Build;
}
