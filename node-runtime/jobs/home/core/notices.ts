// Makes the deputy of a running job print a warning.
import { messageOf } from '../../../common/base/errors.ts';
import type { HomeDeps } from './home-deps.ts';
import type { Job } from '../../job/core/job.ts';

type Deps = Pick<HomeDeps, 'relay' | 'event'>;
type Topic = 'away' | 'unsaved' | 'signal' | 'database';

export class Notices {
  readonly #home: Deps;
  /** A job keeps its deputy when it gets a new record for a retry. */
  readonly #told = new WeakMap<Job['deputy'], Set<Topic>>();

  constructor(home: Deps) {
    this.#home = home;
  }

  /** Only a job's first warning on each topic is printed. */
  warn(job: Job, topic: Topic, text: string): void {
    const told = this.#told.get(job.deputy) ?? new Set();
    if (told.has(topic)) return;
    this.#told.set(job.deputy, told.add(topic));
    this.#home.relay.warn(job, text).catch((error: unknown) => this.#home.event('job.trouble', messageOf(error)));
  }
}
