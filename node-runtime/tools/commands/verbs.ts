// The list of commands that are available on a member.
import type { Verb } from '../../common/cli/verb.ts';
import { admitVerb } from './cluster/admit.ts';
import { allVerb } from './jobs/all.ts';
import { autoVerb } from './jobs/auto.ts';
import { batchVerb } from './batch.ts';
import { checkpointVerb, resumeVerb } from './jobs/checkpoint.ts';
import { completionVerb } from './completion.ts';
import { consoleVerb } from './console.ts';
import { ctlVerb } from './ctl/ctl.ts';
import { eventsVerb } from './cluster/events.ts';
import { historyVerb, markVerb } from './cluster/history.ts';
import { joinVerb } from './cluster/join.ts';
import { contVerb, killVerb, stopVerb } from './jobs/kill.ts';
import { keyVerb } from './cluster/key.ts';
import { leaveVerb } from './cluster/leave.ts';
import { manVerb } from './man.ts';
import { mapVerb } from './cluster/map.ts';
import { migrateVerb } from './jobs/migrate.ts';
import { monVerb } from './mon/mon.ts';
import { nodesVerb } from './cluster/nodes.ts';
import { forgetVerb, reniceVerb, waitVerb } from './jobs/one-job.ts';
import { offVerb, rebootVerb, wakeVerb } from './cluster/power.ts';
import { proveVerb } from './prove.ts';
import { psVerb } from './jobs/ps.ts';
import { rshVerb } from './jobs/rsh.ts';
import { runVerb, shVerb } from './jobs/run.ts';
import { serveVerb } from './cluster/serve.ts';
import { mountsVerb } from './jobs/mounts.ts';
import { shareVerb } from './cluster/share.ts';
import { showmapVerb } from './cluster/showmap.ts';
import { simVerb } from './sim.ts';
import { lockVerb, maskVerb, unlockVerb } from './jobs/steer.ts';
import { statusVerb } from './cluster/status.ts';
import { stressVerb } from './stress.ts';
import { sweepsVerb } from './sweeps.ts';
import { topVerb } from './jobs/top.ts';
import { tuneVerb } from './cluster/tune.ts';
import { webVerb } from './web.ts';
import { inspectVerb } from './inspect.ts';
import { confineVerb } from './jobs/confine.ts';

/**
 * A module that only one command needs is imported when that command runs. On a slow PC, loading them all would take a
 * third of every other command's time.
 */
export const toolVerbs: readonly Verb[] = [
  runVerb,
  shVerb,
  rshVerb,
  batchVerb,
  sweepsVerb,
  allVerb,
  psVerb,
  topVerb,
  migrateVerb,
  checkpointVerb,
  resumeVerb,
  autoVerb,
  killVerb,
  stopVerb,
  contVerb,
  reniceVerb,
  waitVerb,
  forgetVerb,
  lockVerb,
  unlockVerb,
  maskVerb,
  ctlVerb,
  tuneVerb,
  nodesVerb,
  monVerb,
  webVerb,
  showmapVerb,
  mapVerb,
  shareVerb,
  mountsVerb,
  confineVerb,
  statusVerb,
  eventsVerb,
  historyVerb,
  markVerb,
  proveVerb,
  stressVerb,
  simVerb,
  joinVerb,
  leaveVerb,
  keyVerb,
  inspectVerb,
  serveVerb,
  admitVerb,
  offVerb,
  rebootVerb,
  wakeVerb,
  consoleVerb,
  completionVerb,
  manVerb,
];
