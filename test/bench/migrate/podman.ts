// Installs podman on the lab's hosts, as a reference for `plumpos bench migrate`.
import path from 'node:path';
import { HEAD_PACKAGES } from '#builder/lab/head/packages.ts';
import { openSupplies, resolveOnce } from '#builder/lab/supplies.ts';
import type { HeadsLab } from '../heads-lab.ts';

/** Includes runc because Debian 12's crun cannot checkpoint. */
const PACKAGES = ['podman', 'runc', 'iptables'];
/** CRIU locks the network with these programs. Their links are normally created when iptables is configured. */
const TABLES = ['iptables', 'iptables-save', 'iptables-restore', 'ip6tables', 'ip6tables-save', 'ip6tables-restore'];
/** Paths on the hosts. */
const [PROGRAM, IMAGE] = ['/home/alice/bench/podman.py', '/root/bench-image.tar'];

/** Unpacks podman on the hosts and builds its image. A container without a network needs no package configuration. */
export async function installPodman({ lab, hosts }: HeadsLab): Promise<void> {
  const signal = AbortSignal.timeout(600_000);
  const supplies = await openSupplies({ env: process.env, signal, notice: () => {} });
  const installed = new Set((await resolveOnce(supplies, HEAD_PACKAGES)).map(({ name }) => name));
  const missing = (await resolveOnce(supplies, PACKAGES)).filter(({ name }) => !installed.has(name));
  const debs = await supplies.apt.fetch(missing);
  for (const { name } of hosts) {
    for (const deb of debs) {
      const at = `/root/${path.basename(deb)}`;
      await lab.ok('copy', deb, `${name}:${at}`);
      // dpkg -x would replace the symbolic links /bin and /lib with directories.
      await lab.on(name, 'sh', '-c', `dpkg-deb --fsys-tarfile ${at} | tar -x --keep-directory-symlink -C /`);
    }
    await lab.on(name, 'ldconfig');
    for (const table of TABLES)
      await lab.on(name, 'ln', '-sf', table.replace('tables', 'tables-nft'), `/usr/sbin/${table}`);
  }
  // All hosts share one image, because a container can be restored only from the image that it was started from.
  const image = lab.file('image.tar');
  const [first, ...others] = hosts.map(({ name }) => name);
  await lab.on(`${first}`, 'python3', PROGRAM, 'image', IMAGE);
  await lab.ok('copy', `${first}:${IMAGE}`, image);
  for (const name of others) {
    await lab.ok('copy', image, `${name}:${IMAGE}`);
    await lab.on(name, 'python3', PROGRAM, 'load', IMAGE);
  }
}
