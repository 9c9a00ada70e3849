// Wires up what this member does when another one asks it to switch off or reboot.
import { existsSync, readdirSync } from 'node:fs';
import type { Home } from '../home/core/home.ts';
import { hasEnded } from '../job/core/job-state.ts';
import { runCommand } from '../linux/run-command.ts';
import { SCRATCH } from '../mfs/shares.ts';
import type { HostOps } from '../model/guest-ops.ts';
import type { SweepReport } from '../model/job.ts';
import { NodePower } from '../power/core/node-power.ts';
import { bootRisks } from '../power/linux/boot-risks.ts';
import type { JobsDeps } from './jobs-deps.ts';

/** Only a node's root file system has this script. */
const POWER_SCRIPT = '/usr/lib/plumpos/boot/power';

interface JobServices {
  readonly home: Home;
  readonly guests: Pick<HostOps, 'list'>;
  expel(): Promise<SweepReport>;
}

/** @param jobs returns the job services, which start later */
export function nodePower(deps: JobsDeps, jobs: () => JobServices): NodePower {
  const { clock, events, members, overlay } = deps;
  return new NodePower({
    clock,
    members,
    belongings() {
      const { home } = jobs();
      return {
        jobs: home.jobs().filter((job) => !hasEnded(job)).length + home.queued().length,
        checkpoints: home.checkpoints.list(0).filter(({ bytes }) => bytes > 0).length,
        hasScratchFiles: existsSync(SCRATCH.source) && readdirSync(SCRATCH.source).length > 0,
      };
    },
    guests: async () => (await jobs().guests.list()).filter(({ ref }) => ref.home !== overlay.self.overlay),
    expel: () => jobs().expel(),
    risks: () => bootRisks(clock),
    shutDown: (action) => runCommand(POWER_SCRIPT, [action]),
    publish: (type, text, fields) => events.publish(type, text, fields),
  });
}
