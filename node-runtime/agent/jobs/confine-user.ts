// Shows and changes a user's list of `plumpos confine` or her exceptions to the default rules, and withdraws the access that no longer fits it.
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { ConfinementChange, ConfinementView } from '../../common/model/job/confinement.ts';
import type { Confinements } from '../../jobs/home-services/confinements.ts';
import {
  changedExceptions,
  changedList,
  privateDirectoryOf,
  rulesOf,
} from '../../jobs/home-services/core/grant-rules.ts';
import { checkListedDisks } from '../../jobs/home-services/core/listed-disks.ts';
import type { JobMounts } from '../../jobs/home-services/job-mounts.ts';
import type { Home } from '../../jobs/home/core/home.ts';
import { hasEnded } from '../../jobs/job/core/job-state.ts';
import type { Processes } from '../../policy/capture/processes.ts';
import { readMounts, withoutJobMounts } from '../../system/linux/files/mount-table.ts';
import { HOMEFS_PROGRAM } from '../../system/linux/process/native-program.ts';
import { runCommand } from '../../system/linux/process/run-command.ts';

interface Parts {
  readonly home: Home;
  readonly files: JobMounts;
  readonly processes: Processes;
}

/** When it resolves, no idle member has other rights than the list gives. */
export async function confineUser(parts: Parts, uid: number, change?: ConfinementChange): Promise<ConfinementView> {
  const { home, files } = parts;
  const { confinements } = files;
  if (confinements === undefined) throw new PlumpError('PLUMP_REFUSED', 'only a head can confine jobs');
  if (change?.off === true) deleteList(home, confinements, uid);
  else if (change !== undefined) await changeRules(parts, confinements, uid, change);
  if (change !== undefined) await home.reviewAccess(uid);
  const list = confinements.listOf(uid);
  const jobs = [...home.jobs().filter((job) => !hasEnded(job)), ...home.queued().map(({ request }) => request)];
  const earlier = jobs.filter(({ spec: { user } }) => user.uid === uid && !confinements.isCurrent(user));
  return {
    confined: list !== undefined,
    ...(list === undefined ? { write: [], read: [], ...confinements.exceptionsOf(uid) } : { ...list, allow: [] }),
    privateDirectory: privateDirectoryOf(uid),
    earlierJobs: earlier.map(({ deputy }) => deputy.pid),
  };
}

function deleteList(home: Home, confinements: Confinements, uid: number): void {
  // A restarted agent knows a batch only by its jobs.
  const confined = home
    .jobs()
    .filter((job) => !hasEnded(job) && job.spec.user.uid === uid && job.spec.user.grant !== undefined);
  const pids = confined.flatMap(({ options }) => options.batch?.split('-')[1] ?? []).map(Number);
  checkNoBatch([...new Set([...confinements.batchesOf(uid), ...pids])]);
  confinements.save(uid, undefined);
  // Her exceptions stay, unless they are damaged.
  try {
    confinements.exceptionsOf(uid);
  } catch {
    confinements.saveExceptions(uid, undefined);
  }
}

/** Only a directory or `--read` turns the list on. */
async function changeRules(
  parts: Parts,
  confinements: Confinements,
  uid: number,
  change: ConfinementChange,
): Promise<void> {
  const owner = await parts.files.ownerOf({ uid, gid: 0, groups: [] });
  if (uid === 0)
    throw new PlumpError('PLUMP_REFUSED', "root's jobs never leave this PC", { hint: 'run it as your own user' });
  const table = withoutJobMounts(readMounts());
  const points = table.map(({ path }) => path);
  const { write = [], read = [] } = change;
  if (confinements.listOf(uid) === undefined && write.length + read.length === 0)
    return confinements.saveExceptions(uid, changedExceptions(confinements.exceptionsOf(uid), change, owner, points));
  await checkCanConfine(parts, uid);
  // What she has hidden must stay hidden.
  const before = confinements.listOf(uid) ?? { write: [], read: [], hide: confinements.exceptionsOf(uid).hide };
  const next = changedList(before, change, owner);
  if (change.remove === undefined) checkListedDisks(rulesOf(next, owner, [], points), table);
  confinements.save(uid, next);
}

/** The later jobs of a confined batch would get all files, and its hosts may have changed their scripts. */
function checkNoBatch(pids: readonly number[]): void {
  if (pids.length > 0)
    throw new PlumpError('PLUMP_BUSY', 'the remaining jobs of a running batch would no longer be confined', {
      hint: `wait for it, or end it: kill ${pids.join(' ')}`,
    });
}

async function checkCanConfine({ processes }: Parts, uid: number): Promise<void> {
  await runCommand(HOMEFS_PROGRAM, ['landlock']).catch((cause: unknown) => {
    const hint = "boot Linux 5.19 or later with 'landlock' in /sys/kernel/security/lsm";
    throw new PlumpError('PLUMP_REFUSED', `this PC cannot confine jobs: ${messageOf(cause).replace(/.*: /, '')}`, {
      hint,
      cause,
    });
  });
  if (processes.auto(uid).on)
    throw new PlumpError('PLUMP_REFUSED', 'your ordinary processes move by themselves, and cannot be confined', {
      hint: 'plumpos auto off',
    });
}
