// Makes a head of a lab announce fewer CPU features than it has.
import { CPU_FEATURES } from '#runtime/common/model/cpu/cpu-flags.ts';
import type { Head, HeadsLab } from '../heads-lab.ts';

const SHIM = '/usr/lib/plumpos/bin/shim';

/**
 * The agent asks `shim cpuid` once, at its start, and a script answers in its place for that one start. The XSAVE
 * layout stays the real one, because the kernel and CRIU use it.
 */
export async function announceOnly(
  { lab, home, hosts }: HeadsLab,
  { name }: Head,
  flags: readonly string[],
): Promise<void> {
  const hidden = CPU_FEATURES.filter((feature) => !flags.includes(feature.name));
  const answer = (await lab.on(name, SHIM, 'cpuid')).replace(
    /^(\S+) (\w+)$/gm,
    (_, register: string, value: string) => {
      const mask = hidden.reduce((sum, its) => (its.register === register ? sum | (1 << its.bit) : sum), 0);
      return `${register} ${((Number.parseInt(value, 16) & ~mask) >>> 0).toString(16)}`;
    },
  );
  const script = `#!/bin/sh\n[ "$1" = cpuid ] || exec ${SHIM}.real "$@"\necho '${answer}'`;
  const replace = `mv ${SHIM} ${SHIM}.real; echo "$0" >${SHIM}; chmod +x ${SHIM}`;
  await lab.on(name, 'sh', '-ec', replace, script);
  // A member that stayed up would keep the features that it knows, because they change only with a reboot.
  for (const verb of ['stop', 'start'])
    await Promise.all([home, ...hosts].map((head) => lab.on(head.name, 'systemctl', verb, 'plumpos')));
  await lab.until(
    () => lab.nodes(home.name),
    (nodes) => nodes.filter((node) => node.state === 'alive' && node.criu).length === hosts.length + 1,
  );
  await lab.on(name, 'mv', `${SHIM}.real`, SHIM);
}
