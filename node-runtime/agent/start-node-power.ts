// Wires up what this member does when another one asks it to switch off or reboot, or its battery runs out.
import { existsSync, readdirSync } from 'node:fs';
import { messageOf } from '../common/base/errors.ts';
import type { Home } from '../jobs/home/core/home.ts';
import type { Guests } from '../jobs/host/guests.ts';
import { hasEnded } from '../jobs/job/core/job-state.ts';
import { runCommand } from '../system/linux/process/run-command.ts';
import { SCRATCH } from '../jobs/mfs/shares.ts';
import type { GuestRef } from '../common/model/job/guest.ts';
import type { SweepReport } from '../common/model/job/job.ts';
import { obstacle } from '../common/model/obstacles/obstacle.ts';
import { summaryOf } from '../common/model/obstacles/refusal.ts';
import { NodePower } from '../policy/power/core/node-power.ts';
import { Condition, type ConditionDeps } from '../policy/power/core/condition.ts';
import { readBattery } from '../policy/power/linux/battery.ts';
import { readSensors } from '../policy/power/linux/sensors.ts';
import { bootRisks } from '../policy/power/linux/boot-risks.ts';
import type { JobsDeps } from './jobs/jobs-deps.ts';

/** Only a node's root file system has this script. */
const POWER_SCRIPT = '/usr/lib/plumpos/boot/power';

interface JobServices {
  readonly home: Home;
  readonly guests: Pick<Guests, 'list' | 'all' | 'cantmove'>;
  expel(): Promise<SweepReport>;
}

export function watchCondition(deps: Pick<ConditionDeps, 'isNode' | 'clock' | 'publish'>): Condition {
  return new Condition({ ...deps, readBattery, readSensors, switchOff: () => runCommand(POWER_SCRIPT, ['off']) });
}

/** @param jobs returns the job services, which start later */
export function nodePower(deps: JobsDeps, jobs: () => JobServices): NodePower {
  const { clock, events, members, overlay } = deps;
  return new NodePower({
    clock,
    members,
    belongings() {
      const { home } = jobs();
      const own = [...home.jobs().filter((job) => !hasEnded(job)), ...home.queued().map(({ request }) => request)];
      return {
        jobs: own.map(({ spec }) => spec.argv.join(' ')),
        checkpoints: home.checkpoints.list(0).filter(({ bytes }) => bytes > 0).length,
        hasScratchFiles: existsSync(SCRATCH.source) && readdirSync(SCRATCH.source).length > 0,
      };
    },
    guests: async () => (await jobs().guests.list()).filter(({ ref }) => ref.home !== overlay.self.overlay),
    cantmove: (ref) => cantmove(deps, jobs().guests, ref),
    expel: () => jobs().expel(),
    risks: () => bootRisks(clock),
    shutDown: (action) => runCommand(POWER_SCRIPT, [action]),
    publish: (type, text, fields) => events.publish(type, text, fields),
  });
}

/** The reasons that a host can tell without asking the guest's home. */
async function cantmove(
  { migration }: JobsDeps,
  guests: JobServices['guests'],
  ref: GuestRef,
): Promise<readonly string[]> {
  const find = () => guests.all().find((guest) => guest.ref.id === ref.id && guest.record.state === 'running');
  if (find()?.record.spec?.traits?.locked === true) return [obstacle('locked').text];
  if (migration.status.reason !== undefined) return [`this node ${migration.status.reason}`];
  // A guest that has ended or left in the meantime is no loss.
  return await guests.cantmove(ref).then(
    (found) => (found.length > 0 ? [summaryOf(found)] : []),
    (error: unknown) => (find() ? [`not examined: ${messageOf(error)}`] : []),
  );
}
