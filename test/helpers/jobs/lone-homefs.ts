// Makes the jobs of test/fixtures/lone-agent.ts use this machine's files through a real homefs server and client.
// A job with WITHOUT_HOMEFS=1 gets bind mounts instead, like one that starts at home and may leave.
import path from 'node:path';
import type { Clock } from '#runtime/common/base/clock.ts';
import type { Log } from '#runtime/common/base/log.ts';
import { FileServers } from '#runtime/jobs/home-services/file-servers.ts';
import { PassableMounts } from '#runtime/jobs/home-services/passable-mounts.ts';
import type { JobNetwork } from '#runtime/jobs/job/linux/job-network.ts';
import { runCommand } from '#runtime/system/linux/process/run-command.ts';
import type { HostOps } from '#runtime/common/model/job/guest-ops.ts';
import { PATHS } from '#runtime/common/model/paths.ts';

export async function loneHomefs({ namespace, self }: JobNetwork, clock: Clock, log: Log) {
  const script = `ip link set lo up; ip address replace ${self} dev lo nodad`;
  await namespace.run(() => runCommand('sh', ['-ec', script]));
  const stateFile = path.join(PATHS.run, 'file-servers.json');
  const servers = new FileServers({
    namespace,
    self,
    stateFile,
    passable: new PassableMounts(clock),
    clock,
    log,
  });
  const through = (host: HostOps): HostOps => ({
    ...host,
    start: async (ref, spec, ...rest) => {
      if (spec.env.includes('WITHOUT_HOMEFS=1')) return host.start(ref, { ...spec, stays: false }, ...rest);
      const { fateOf: _, isCurrent: __, ...files } = await servers.grant(self, spec.user);
      return host.start(ref, { ...spec, files, stays: false }, ...rest);
    },
  });
  return { through, [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose]() };
}
