// Measures the resident memory of the deputy, the relay and the shim.
import type { HeadsLab } from '../heads-lab.ts';

const SECONDS = 3000;
/** Prints the name and resident kB of each. It reads smaps_rollup, because VmRSS is often 0 for such small ones. */
const LIST_RSS = `for p in /proc/[0-9]*; do
	case $(readlink $p/exe) in
	*/plumpos) name=deputy ;;
	*/relay) name=relay ;;
	*/.plumpos/init) name=shim ;;
	*) continue ;;
	esac
	echo "$name $(sed -n 's/^Rss: *\\([0-9]*\\) kB/\\1/p' $p/smaps_rollup)"
done`;

/** Starts a sleeping job on a host and returns the resident bytes by program name. */
export async function residentMemory({ lab, home, hosts }: HeadsLab): Promise<Record<string, number>> {
  const [host] = hosts;
  if (host === undefined) throw new Error('measuring resident memory needs a lab with a host');
  const job = lab.as(home.name, 'alice', `plumpos run --on ${host.name} -- sleep ${SECONDS}`);
  const sample = async () =>
    parse(await lab.on(home.name, 'sh', '-c', LIST_RSS), await lab.on(host.name, 'sh', '-c', LIST_RSS));
  const found = await lab.until(sample, (all) => 'deputy' in all && 'shim' in all);
  await lab.ok('exec', home.name, '--', 'pkill', '-f', `^sleep ${SECONDS}`);
  await job;
  return found;
}

function parse(...texts: string[]): Record<string, number> {
  const lines = texts.flatMap((text) => text.split('\n').filter((line) => line !== ''));
  return Object.fromEntries(lines.map((line) => line.split(' ')).map(([name, kB]) => [name, Number(kB) * 1024]));
}
