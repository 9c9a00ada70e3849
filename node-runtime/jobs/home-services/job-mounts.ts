// Decides which mounts a new job has, and which rules.
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import type { ChosenMounts, HomeKernel } from '../../common/model/job/guest-ops.ts';
import type { HomeMount, JobSpec, JobUser } from '../../common/model/job/job-spec.ts';
import { isInGnomeShares } from '../../common/model/runtime-state.ts';
import { Accounts } from './accounts.ts';
import { enter } from './linux/read-home-mounts.ts';
import type { ListedMounts } from './listed-mounts.ts';
import { PassableMounts } from './passable-mounts.ts';
import { RecentResults } from './recent-results.ts';
import { runCommand } from '../../system/linux/process/run-command.ts';
import { bytesOf, textOf } from '../../common/base/byte-text.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { Confinement } from '../../common/model/job/confinement.ts';
import type { Confinements, Grant } from './confinements.ts';
import { wishesOf } from './core/default-rules.ts';
import { type Owner, ruleOf } from './core/grant-rules.ts';
import { DefaultGrants } from './default-grants.ts';
import type { WantedFile } from '../../system/linux/files/access-check.ts';

/** A job's user with her grant, and the list from which that was made. */
export interface Confined extends Grant {
  readonly user: JobUser;
  readonly list: Confinement;
}

export interface JobFiles extends ChosenMounts {
  readonly mounts: readonly HomeMount[];
  readonly confined?: Confined;
}

export class JobMounts {
  /** Only a head has them. */
  readonly confinements: Confinements | undefined;
  readonly #defaults: DefaultGrants | undefined;
  readonly #kernel: Pick<HomeKernel, 'homeMounts'>;
  readonly #listed: Pick<ListedMounts, 'of'>;
  readonly #passable: PassableMounts;
  readonly #accounts: Accounts;
  readonly #realHomes: RecentResults;

  constructor(
    kernel: Pick<HomeKernel, 'homeMounts'>,
    listed: Pick<ListedMounts, 'of'>,
    clock: Clock,
    log: Log,
    confinements?: Confinements,
  ) {
    this.confinements = confinements;
    this.#defaults = confinements && new DefaultGrants(confinements, clock);
    this.#kernel = kernel;
    this.#realHomes = new RecentResults(clock);
    this.#listed = listed;
    this.#passable = new PassableMounts(clock);
    this.#accounts = new Accounts(clock, log);
  }

  /** Returns home's mounts as they are for this job, and the `mounts` of its specification. */
  async of(user: JobUser, cwd: string): Promise<JobFiles> {
    const { write = [], read = [] } = this.confinements?.listOf(user.uid) ?? {};
    const { home, texts } = await this.#accounts.of(user);
    let chosen = await this.#kernel.homeMounts();
    // Root's jobs stay at home, where they see everything.
    const optional = user.uid === 0 ? [] : chosen.unfollowed.filter(({ isOptional }) => isOptional);
    if (optional.length > 0) {
      const directories = [
        ...(home === undefined ? [] : [home]),
        ...this.#listed.of(user.uid),
        ...[...write, ...read].map(bytesOf),
      ];
      // Every GNOME desktop has the mount for shares, which is not worth a process for each job.
      const entered = optional.every(({ path }) => isInGnomeShares(path)) ? [] : await enter(user, directories);
      // That mount holds all of her shares, so only her list opens it.
      const working = isInGnomeShares(cwd) ? [] : [cwd];
      chosen = await this.#kernel.homeMounts([...working, ...directories, ...entered]);
    }
    const mounts = [...(await this.#passable.of(user, chosen.followed, chosen.unfollowed)), ...texts];
    const confined = await this.confine(user, mounts);
    if (confined === undefined) return { ...chosen, mounts };
    // A private directory has no mount point for what home has mounted inside its own.
    const isSeen = ({ path }: HomeMount, rule = ruleOf(confined.rules, path)) =>
      rule?.kind !== 'private' || rule.path === path;
    return { ...chosen, mounts: mounts.filter((mount) => isSeen(mount)), confined };
  }

  /** Returns undefined unless the user is confined. @param earlier the list that applies if she has none now */
  async confine(user: JobUser, mounts: readonly HomeMount[], earlier?: Confinement): Promise<Confined | undefined> {
    const { confinements } = this;
    const list = confinements?.listOf(user.uid) ?? earlier;
    if (list === undefined) return undefined;
    if (confinements === undefined) throw new PlumpError('PLUMP_REFUSED', 'this member cannot confine jobs');
    const confined = await confinements.confine(
      user,
      list,
      await this.ownerOf(user),
      mounts.map(({ path }) => path),
    );
    return { ...(confinements.grantOf(confined) as Grant), user: confined, list };
  }

  /** Returns a user who is not confined as the servers of this job get her. */
  async withDefaults(
    { uid, gid, groups }: JobUser,
    program: Pick<JobSpec, 'umask' | 'env' | 'sshAgent'>,
    chosen: ChosenMounts,
  ): Promise<JobUser> {
    const user = { uid, gid, groups };
    if (this.#defaults === undefined || uid === 0) return user;
    // A directory service that does not answer must not open her files.
    const variable = program.env.find((entry) => entry.startsWith('HOME=/'))?.slice('HOME='.length);
    const { home = variable } = await this.#accounts.of(user);
    const real = home === undefined ? '/' : bytesOf(await this.#realPathOf(home));
    return real === '/' ? user : await this.#defaults.of(user, real, wishesOf(program), chosen);
  }

  /** Returns the files that a host could not open for this result of {@link withDefaults}. */
  async refusedAmong<File extends WantedFile>(user: JobUser, files: readonly File[]): Promise<File[]> {
    return (await this.#defaults?.refusedAmong(user, files)) ?? [];
  }

  /** @throws PlumpError PLUMP_REFUSED if the user has no home directory */
  async ownerOf(user: JobUser): Promise<Owner> {
    const { home } = await this.#accounts.of(user);
    if (home === undefined)
      throw new PlumpError('PLUMP_REFUSED', 'your account has no home directory, or cannot be looked up now');
    return { uid: user.uid, home: await this.#realPathOf(home) };
  }

  /** A network mount can hang, so another process resolves the links. */
  async #realPathOf(home: string): Promise<string> {
    try {
      return (await this.#realHomes.get(home, () => runCommand('realpath', ['-m', '--', textOf(home)]))).slice(0, -1);
    } catch (cause) {
      throw new PlumpError('PLUMP_REFUSED', `cannot find out where your home directory ${textOf(home)} lies`, {
        hint: 'check whether the mount that holds it answers',
        cause,
      });
    }
  }
}
