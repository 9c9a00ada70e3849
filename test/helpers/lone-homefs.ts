// Makes the jobs of test/fixtures/lone-agent.ts use this machine's files through a real homefs server and client.
import path from 'node:path';
import type { Clock } from '#runtime/base/clock.ts';
import type { Log } from '#runtime/base/log.ts';
import { FileServers } from '#runtime/exports/file-servers.ts';
import { chooseMounts } from '#runtime/job/core/home-mounts.ts';
import type { JobNetwork } from '#runtime/job/linux/job-network.ts';
import { readMounts } from '#runtime/linux/mount-table.ts';
import { runCommand } from '#runtime/linux/run-command.ts';
import type { HostOps } from '#runtime/model/guest-ops.ts';
import { PATHS } from '#runtime/model/paths.ts';

/** The rig's overlays have no file handles, which only NFS needs. */
function homeMounts() {
  const mounts = readMounts().filter((mount) => !mount.path.startsWith(`${PATHS.run}/`));
  const servable = mounts.map((mount) => ({ ...mount, superOptions: [...mount.superOptions, 'nfs_export=on'] }));
  return chooseMounts(servable, () => true);
}

export async function loneHomefs({ namespace, self }: JobNetwork, clock: Clock, log: Log) {
  const script = `ip link set lo up; ip address replace ${self} dev lo nodad`;
  await namespace.run(() => runCommand('sh', ['-ec', script]));
  const stateFile = path.join(PATHS.run, 'file-servers.json');
  const servers = new FileServers({
    namespace,
    self,
    stateFile,
    homeMounts,
    passable: async (_, all) => all,
    clock,
    log,
  });
  const through = (host: HostOps): HostOps => ({
    ...host,
    start: async (ref, spec, token) => {
      const { fateOf: _, isCurrent: __, ...nfs } = await servers.grant(self, spec.user);
      return host.start(ref, { ...spec, nfs, mounts: homeMounts().followed }, token);
    },
  });
  return { through, [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose]() };
}
