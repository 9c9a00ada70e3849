// The source's side of an aborted migration.
import { killStrayCriu } from '../../../system/criu/stray-criu.ts';
import { removeMounts } from '../linux/guest-dev.ts';
import { redirectNameLookups } from '../../job/linux/job-names.ts';
import { runShim } from '../../../system/linux/process/shim.ts';
import { nftProgram } from '../../../system/linux/net/nft.ts';
import { openNamespace } from '../../../system/linux/net/netns.ts';
import { runCommand } from '../../../system/linux/process/run-command.ts';
import { continueTasks } from '../tasks/continue-tasks.ts';
import type { Guest } from '../guest.ts';
import { GUEST_HOOKS } from '../hooks.ts';
import { removeRounds } from './precopy-guest.ts';
import { releaseTasks } from './release-tasks.ts';

const REPAIR_TIMEOUT_MS = 20_000;

/** The Relock, Repair and Resume steps of an abort: the job continues on the source. */
export async function resumeGuest(guest: Guest): Promise<void> {
  const { state } = guest.record;
  guest.abandonDeparture();
  await removeRounds(guest);
  if (guest.life.admit('resume') === 'done') return;
  // CRIU may still be running if the previous agent was killed during the dump.
  await killStrayCriu(guest.paths.images, guest.context.clock);
  guest.restraint.thaw();
  guest.cgroup.thaw();
  await releaseTasks(guest);
  // That agent may also have left the cgroup boosted.
  guest.cgroup.make(guest.limits);
  for (const hook of GUEST_HOOKS) await hook.beforeResume?.(guest);
  if (state === 'dumped' || state === 'dumping') {
    // CRIU leaves the job's TCP sockets in repair mode and its network locked.
    await runShim({ args: ['unrepair', ...guest.cgroup.pids().map(String)], timeoutMs: REPAIR_TIMEOUT_MS });
    await unlockNetwork(guest);
  }
  await guest.connect();
  guest.openRelay();
  await continueTasks(guest);
  removeMounts([guest.paths.images]);
  guest.life.resume();
}

async function unlockNetwork(guest: Guest): Promise<void> {
  if (guest.address === undefined) return;
  const { namespace } = guest.names;
  if (guest.spec.ownResolver === true) return await redirectNameLookups(namespace);
  using inside = openNamespace(namespace);
  await nftProgram((file, args, options) => inside.run(() => runCommand(file, args, options)))('flush ruleset\n');
}
