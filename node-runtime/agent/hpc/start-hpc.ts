// Starts the /run/hpc service on this machine.
import type { Clock } from '../../common/base/clock.ts';
import { PATHS } from '../../common/model/paths.ts';
import { closeHpcMount, openHpcMount } from '../../system/linux/files/hpc-mount.ts';
import type { EventRing } from '../../common/events/events.ts';
import type { SettingsFile } from '../../policy/settings/job-settings.ts';
import type { Jobs } from '../jobs/jobs.ts';
import { Hpc, type HpcActions } from './hpc.ts';
import { HpcFactsSource } from './hpc-facts.ts';
import type { NodeView } from '../../common/model/member/member.ts';

export interface StartHpcDeps {
  running(): Jobs | undefined;
  members(): readonly NodeView[];
  nodes(): readonly NodeView[];
  readonly jobs: HpcActions;
  readonly speed: { view(): { readonly speed: number } };
  readonly settings: SettingsFile;
  readonly events: EventRing;
  readonly clock: Clock;
}

/** Provides the openMosix files for scripts that use them. */
export function startHpc(deps: StartHpcDeps): Hpc {
  const { running, members, nodes, jobs, speed, settings, events, clock } = deps;
  const facts = new HpcFactsSource({ jobs: running, members, nodes, settings, speed: () => speed.view().speed, clock });
  return new Hpc({
    directory: PATHS.hpc,
    open: () => openHpcMount(PATHS.hpc),
    close: () => closeHpcMount(PATHS.hpc),
    facts: () => facts.now(),
    actions: jobs,
    publish: (type, text, fields) => events.publish(type, text, fields),
    clock,
  });
}
