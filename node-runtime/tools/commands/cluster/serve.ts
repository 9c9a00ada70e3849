// `plumpos serve` boots the PCs of a network from the files of a build or a release.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { BOOT_PORTS } from '../../../common/model/net/boot-ports.ts';

export const serveVerb = defineVerb({
  name: 'serve',
  group: 'Cluster',
  summary: 'boot PCs over the network, until stopped',
  details: `\
By default the network's own DHCP server hands out the addresses, and this one only adds the system to boot. Every PC
on that network that tries a network boot then becomes a node, unless --only limits them. The nodes wait for the
cluster key, which 'sudo plumpos admit --all' gives them. The server runs as nobody and leaves nothing behind.`,
  examples: ['sudo plumpos serve', 'sudo plumpos serve --interface eth1 --dhcp 192.168.77.50-192.168.77.250'],
  options: {
    interface: {
      type: 'string',
      value: 'IF',
      help: 'the interface that leads to the PCs (default: the only wired one)',
    },
    dhcp: {
      type: 'string',
      value: 'FIRST-LAST',
      help: 'also hand out these addresses, on a network without a DHCP server; Secure Boot can then stay on',
    },
    only: { type: 'list', value: 'MAC,…', help: 'boot only the PCs with these MAC addresses' },
    from: {
      type: 'string',
      value: 'DIR',
      help: 'the directory that contains pxe/ (default: final, or else the working directory)',
    },
    port: { type: 'integer', value: 'N', min: 1, default: BOOT_PORTS.serve, help: 'the TCP port for the large files' },
    json: { type: 'flag', help: 'print one JSON object whenever the state of a PC changes' },
  },
  run: async ({ values, io }) => {
    if (values.port > 65_535) throw new PlumpError('PLUMP_USAGE', `--port ${values.port}: the highest port is 65535`);
    if (process.getuid?.() !== 0)
      throw new PlumpError('PLUMP_DENIED', 'only root can open the ports of a boot server', {
        hint: 'sudo plumpos serve',
      });
    const { runServe } = await import('../../serve/run-serve.ts');
    const isHere =
      !existsSync(path.join(io.cwd, 'final/pxe')) &&
      ['pxe', 'pxe.tar'].some((name) => existsSync(path.join(io.cwd, name)));
    return runServe({ ...values, from: values.from ?? (isHere ? '.' : 'final') }, io);
  },
});
