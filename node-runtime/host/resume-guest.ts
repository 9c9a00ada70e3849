import { killStrayCriu } from '../criu/stray-criu.ts';
import { removeMounts } from './linux/guest-dev.ts';
import { redirectNameLookups } from '../job/linux/job-names.ts';
import { removeLinkRemaps } from './linux/link-remaps.ts';
import { runShim } from '../linux/shim.ts';
import { nftProgram } from '../linux/nft.ts';
import { openNamespace } from '../linux/netns.ts';
import { runCommand } from '../linux/run-command.ts';
import type { Guest } from './guest.ts';
import { relockGuest } from './guest-locks.ts';
import { tasksOf } from './quiesce-guest.ts';
import { continueTasks } from './restore-guest.ts';

const REPAIR_MS = 20_000;
/** A question that is asked again comes soon after. */
const SIGNALS_KNOWN = 16;

/** f7 A3 to A5: the job goes on where it was, as if nothing had been. */
export async function resumeGuest(guest: Guest): Promise<void> {
  const { state } = guest.record;
  if (state === 'running') return;
  // An agent that was killed in the dump left it to itself.
  await killStrayCriu(guest.paths.images, guest.world.clock);
  guest.cgroup.thaw();
  await relockGuest(guest);
  if (state === 'dumped' || state === 'dumping') {
    // CRIU leaves every connection in repair mode, and the network locked (evidence f6 §4).
    await runShim({ args: ['unrepair', ...guest.cgroup.pids().map(String)], timeoutMs: REPAIR_MS });
    await unlockNetwork(guest);
    await removeLinkRemaps(guest.cgroup.pids());
  }
  await guest.connect();
  guest.openRelay();
  continueTasks(guest);
  removeMounts([guest.paths.images]);
  guest.note({ state: 'running', images: false, sent: false });
}

async function unlockNetwork(guest: Guest): Promise<void> {
  if (guest.address === undefined) return;
  const { namespace } = guest.names;
  if (guest.spec.ownResolver === true) return await redirectNameLookups(namespace);
  using inside = openNamespace(namespace);
  await nftProgram((file, args, options) => inside.run(() => runCommand(file, args, options)))('flush ruleset\n');
}

/** To the program, as kill(1) would at home; one that was asked for before is not sent again. */
export function signalGuest(guest: Guest, signal: number, token: string): void {
  const { signalled = [] } = guest.record;
  if (signalled.includes(token)) return;
  const program = tasksOf(guest).find(({ pid }) => pid === guest.spec.pid);
  if (program) process.kill(program.hostPid, signal);
  guest.note({ signalled: [...signalled, token].slice(-SIGNALS_KNOWN) });
}
