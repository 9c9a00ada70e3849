// `plumpos bench make`: builds Lua on one PC, across the cluster with `plumpos sh`, and with distcc.
import { upstreamTarball } from '../helpers/upstream-tarball.ts';
import { parseBenchOptions } from './bench-options.ts';
import { HeadsLab } from './heads-lab.ts';
import { hostText } from './host-text.ts';
import { unpackPackages } from './unpack-packages.ts';

const OPTIONS = {
  hosts: { type: 'integer', min: 1, default: 1, help: 'number of PCs beside home' },
  objects: { type: 'integer', min: 1, default: 20, help: "number of Lua's 34 objects to build" },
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

await using heads = await HeadsLab.open(1 + values.hosts, { balanced: true, hostMB: 1024 });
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

console.log('| measured | value | aim |\n|---|---|---|');
console.log(`| host | ${hostText()} | |`);
const alone = await build('home alone', 'alone');
const ours = await build("`make -j SHELL='plumpos sh'`", 'plumpos', alone, '≤ 0.8');
const distcc = await build('`make -j CC=distcc`', 'distcc', alone);
console.log(`| PlumpOS ÷ distcc | ${(ours.seconds / distcc.seconds).toFixed(2)} | |`);

/** @throws Error if the objects differ from those of the `reference` build */
async function build(what: string, method: string, reference?: Build, goal = ''): Promise<Build> {
  const addresses = hosts.map(({ address }) => address).join(' ');
  const script = `cd bench && python3 builds.py ${method} ${values.objects} ${addresses}`;
  const result = JSON.parse(await heads.as(home.name, script)) as Build;
  if (reference !== undefined && result.digest !== reference.digest)
    throw new Error(`the objects of ${what} differ from those that home built alone`);
  const ratio = reference === undefined ? '' : `, ${(result.seconds / reference.seconds).toFixed(2)} × home alone`;
  console.log(`| ${what} | ${result.seconds.toFixed(1)} s${ratio} | ${goal} |`);
  return result;
}
