// Gives the jobs of a user without a list their default rules, and tells which files those close.
import { lstatSync } from 'node:fs';
import { textOf } from '../../common/base/byte-text.ts';
import type { Clock } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { ChosenMounts } from '../../common/model/job/guest-ops.ts';
import type { JobUser } from '../../common/model/job/job-spec.ts';
import type { WantedFile } from '../../system/linux/files/access-check.ts';
import { mountsAtLastChange, withoutJobMounts } from '../../system/linux/files/mount-table.ts';
import { accountOf } from '../../system/linux/process/homefs-process.ts';
import { HOMEFS_PROGRAM } from '../../system/linux/process/native-program.ts';
import { runCommand } from '../../system/linux/process/run-command.ts';
import { mountOf, touchedMounts } from '../job/core/home-mounts.ts';
import { identityOfTable } from '../job/linux/mount-identity.ts';
import type { Confinements } from './confinements.ts';
import { defaultRules, type JobWishes, mayBeRefused } from './core/default-rules.ts';
import { readHomeLinks } from './linux/read-home-links.ts';
import { RecentResults } from './recent-results.ts';

/** MAX_RULES in jobs/homefs/grant.h. */
const MAX_RULES = 1024;

export class DefaultGrants {
  readonly #confinements: Confinements;
  /** The digests of rules, by all that they depend on. */
  readonly #known: RecentResults;

  constructor(confinements: Confinements, clock: Clock) {
    this.#confinements = confinements;
    this.#known = new RecentResults(clock);
  }

  /** Returns the user as her servers get her. @param home the real path of her home directory, as a byte string */
  async of(user: JobUser, home: string, wishes: JobWishes, chosen: ChosenMounts): Promise<JobUser> {
    const exceptions = this.#confinements.exceptionsOf(user.uid);
    const unserved = chosen.unfollowed.flatMap(({ path, except = [] }) => (except.length === 0 ? path : []));
    const stamps = [home, `${home}/.config`].map((directory) => stampOf(directory, chosen));
    const key = JSON.stringify([user.uid, home, wishes, exceptions, unserved, stamps]) + identityOfTable([]);
    const make = async (): Promise<string> => {
      const mounts = withoutJobMounts(mountsAtLastChange());
      const links = await readHomeLinks(user, home, unserved);
      const rules = defaultRules({ ...wishes, home, exceptions, links, mounts });
      if (rules.length > MAX_RULES)
        throw new PlumpError('PLUMP_REFUSED', `your hidden files are links to more than ${MAX_RULES} places`, {
          hint: 'list your project instead: plumpos confine DIRECTORY',
        });
      return this.#confinements.storeDefaults(user.uid, exceptions, textOf(home), rules);
    };
    return { ...user, defaults: await this.#known.get(key, make) };
  }

  /** Returns the files that the user's default rules keep a host from opening. */
  async refusedAmong<File extends WantedFile>(user: JobUser, files: readonly File[]): Promise<File[]> {
    const { rules = [] } = this.#confinements.grantOf(user) ?? {};
    const doubtful = files.filter(
      ({ path, modes }) => modes !== '' && path.startsWith('/') && mayBeRefused(rules, path),
    );
    if (doubtful.length === 0) return [];
    const asked = doubtful.map(
      ({ path, modes }) => `${modes === 'r' ? 'r' : 'w'}:${textOf(path).replace(/ \(deleted\)$/, '')}`,
    );
    const args = ['check', accountOf(user), ...this.#confinements.argumentsOf(user), '--', ...asked];
    const digits = await runCommand(HOMEFS_PROGRAM, args);
    return doubtful.filter((_, index) => digits[index] === '1');
  }
}

/** The stamp changes when a link is made directly in this directory, so the next job already gets its rule. */
function stampOf(directory: string, { followed, unfollowed }: ChosenMounts): number {
  const mayHang = touchedMounts(unfollowed, [directory]).length > 0 || mountOf(followed, directory)?.remote === true;
  try {
    return mayHang ? 0 : lstatSync(Buffer.from(directory, 'latin1')).ctimeMs;
  } catch {
    return 0;
  }
}
