// Shows and changes a user's list of `plumpos confine`, and withdraws the access that no longer fits it.
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { ConfinementChange, ConfinementView } from '../../common/model/job/confinement.ts';
import { changedList, privateDirectoryOf, rulesOf } from '../../jobs/home-services/core/grant-rules.ts';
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
  if (change?.off === true) {
    // A restarted agent knows a batch only by its jobs.
    const confined = home
      .jobs()
      .filter((job) => !hasEnded(job) && job.spec.user.uid === uid && job.spec.user.grant !== undefined);
    const pids = confined.flatMap(({ options }) => options.batch?.split('-')[1] ?? []).map(Number);
    checkNoBatch([...new Set([...confinements.batchesOf(uid), ...pids])]);
    confinements.save(uid, undefined);
  } else if (change !== undefined) {
    const owner = await files.ownerOf({ uid, gid: 0, groups: [] });
    await checkCanConfine(parts, uid);
    const next = changedList(confinements.listOf(uid), change, owner);
    if (next !== undefined && change.remove === undefined) {
      const table = withoutJobMounts(readMounts());
      checkListedDisks(
        rulesOf(
          next,
          owner,
          [],
          table.map(({ path }) => path),
        ),
        table,
      );
    }
    confinements.save(uid, next);
  }
  if (change !== undefined) await home.reviewAccess(uid);
  const list = confinements.listOf(uid);
  const jobs = [...home.jobs().filter((job) => !hasEnded(job)), ...home.queued().map(({ request }) => request)];
  const earlier = jobs.filter(({ spec: { user } }) => user.uid === uid && !confinements.isCurrent(user));
  return {
    confined: list !== undefined,
    ...(list ?? { write: [], read: [], hide: [] }),
    privateDirectory: privateDirectoryOf(uid),
    earlierJobs: earlier.map(({ deputy }) => deputy.pid),
  };
}

/** The later jobs of a confined batch would get all files, and its hosts may have changed their scripts. */
function checkNoBatch(pids: readonly number[]): void {
  if (pids.length > 0)
    throw new PlumpError('PLUMP_BUSY', 'the remaining jobs of a running batch would get all of your files', {
      hint: `wait for it, or end it: kill ${pids.join(' ')}`,
    });
}

async function checkCanConfine({ processes }: Parts, uid: number): Promise<void> {
  if (uid === 0)
    throw new PlumpError('PLUMP_REFUSED', "root's jobs never leave this PC", { hint: 'run it as your own user' });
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
