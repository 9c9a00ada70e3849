// Decides which mounts a new job has.
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import type { ChosenMounts, HomeKernel } from '../../common/model/job/guest-ops.ts';
import type { HomeMount, JobUser } from '../../common/model/job/job-spec.ts';
import { Accounts } from './accounts.ts';
import { enter } from './linux/read-home-mounts.ts';
import type { ListedMounts } from './listed-mounts.ts';
import { PassableMounts } from './passable-mounts.ts';

export class JobMounts {
  readonly #kernel: Pick<HomeKernel, 'homeMounts'>;
  readonly #listed: Pick<ListedMounts, 'of'>;
  readonly #passable: PassableMounts;
  readonly #accounts: Accounts;

  constructor(kernel: Pick<HomeKernel, 'homeMounts'>, listed: Pick<ListedMounts, 'of'>, clock: Clock, log: Log) {
    this.#kernel = kernel;
    this.#listed = listed;
    this.#passable = new PassableMounts(clock);
    this.#accounts = new Accounts(clock, log);
  }

  /** Returns home's mounts as they are for this job, and the `mounts` of its specification. */
  async of(user: JobUser, cwd: string): Promise<ChosenMounts & { readonly mounts: readonly HomeMount[] }> {
    const { home, texts } = await this.#accounts.of(user);
    let chosen = await this.#kernel.homeMounts();
    // Root's jobs stay at home, where they see everything.
    if (user.uid !== 0 && chosen.unfollowed.some(({ isOptional }) => isOptional)) {
      const directories = [...(home === undefined ? [] : [home]), ...this.#listed.of(user.uid)];
      chosen = await this.#kernel.homeMounts([cwd, ...directories, ...(await enter(user, directories))]);
    }
    return { ...chosen, mounts: [...(await this.#passable.of(user, chosen.followed, chosen.unfollowed)), ...texts] };
  }
}
