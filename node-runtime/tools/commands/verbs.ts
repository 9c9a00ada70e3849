// The list of commands that are available on a member.
import type { Verb } from '../../common/cli/verb.ts';
import { admitVerb } from './admit.ts';
import { allVerb } from './all.ts';
import { autoVerb } from './auto.ts';
import { batchVerb } from './batch.ts';
import { checkpointVerb, resumeVerb } from './checkpoint.ts';
import { completionVerb } from './completion.ts';
import { consoleVerb } from './console.ts';
import { ctlVerb } from './ctl.ts';
import { eventsVerb } from './events.ts';
import { historyVerb, markVerb } from './history.ts';
import { joinVerb } from './join.ts';
import { contVerb, killVerb, stopVerb } from './kill.ts';
import { keyVerb } from './key.ts';
import { leaveVerb } from './leave.ts';
import { manVerb } from './man.ts';
import { mapVerb } from './map.ts';
import { migrateVerb } from './migrate.ts';
import { monVerb } from './mon.ts';
import { nodesVerb } from './nodes.ts';
import { forgetVerb, reniceVerb, waitVerb } from './one-job.ts';
import { offVerb, rebootVerb, wakeVerb } from './power.ts';
import { proveVerb } from './prove.ts';
import { psVerb } from './ps.ts';
import { rshVerb } from './rsh.ts';
import { runVerb, shVerb } from './run.ts';
import { serveVerb } from './serve.ts';
import { mountsVerb } from './mounts.ts';
import { shareVerb } from './share.ts';
import { showmapVerb } from './showmap.ts';
import { simVerb } from './sim.ts';
import { lockVerb, maskVerb, unlockVerb } from './steer.ts';
import { statusVerb } from './status.ts';
import { stressVerb } from './stress.ts';
import { sweepsVerb } from './sweeps.ts';
import { topVerb } from './top.ts';
import { tuneVerb } from './tune.ts';
import { webVerb } from './web.ts';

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
  serveVerb,
  admitVerb,
  offVerb,
  rebootVerb,
  wakeVerb,
  consoleVerb,
  completionVerb,
  manVerb,
];
