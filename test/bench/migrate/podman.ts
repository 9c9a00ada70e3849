// Installs podman on the lab's hosts, as a reference for `plumpos bench migrate`.
import type { HeadsLab } from '../heads-lab.ts';
import { unpackPackages } from '../unpack-packages.ts';

/** Includes runc because Debian 12's crun cannot checkpoint. */
const PACKAGES = ['podman', 'runc', 'iptables'];
/** CRIU locks the network with these programs. Their links are normally created when iptables is configured. */
const TABLES = ['iptables', 'iptables-save', 'iptables-restore', 'ip6tables', 'ip6tables-save', 'ip6tables-restore'];
/** podman gets the same CRIU as PlumpOS. */
const CRIU = '/usr/lib/plumpos/bin/criu';
/** Paths on the hosts. */
const [PROGRAM, IMAGE] = ['/home/alice/bench/podman.py', '/root/bench-image.tar'];

/** Unpacks podman on the hosts and builds its image. A container without a network needs no package configuration. */
export async function installPodman({ lab, hosts }: HeadsLab): Promise<void> {
  const names = hosts.map(({ name }) => name);
  await unpackPackages(lab, names, PACKAGES);
  const links = TABLES.map((table) => `ln -sf ${table.replace('tables', 'tables-nft')} /usr/sbin/${table}`);
  links.push(`ln -sf ${CRIU} /usr/sbin/criu`);
  await Promise.all(names.map((name) => lab.on(name, 'sh', '-ec', links.join('; '))));
  // All hosts share one image, because a container can be restored only from the image that it was started from.
  const image = lab.file('image.tar');
  const [first, ...others] = names;
  await lab.on(`${first}`, 'python3', PROGRAM, 'image', IMAGE);
  await lab.ok('copy', `${first}:${IMAGE}`, image);
  for (const name of others) {
    await lab.ok('copy', image, `${name}:${IMAGE}`);
    await lab.on(name, 'python3', PROGRAM, 'load', IMAGE);
  }
}
