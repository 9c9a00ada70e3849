// Remembers the guests that this host has ended while their homes were away, so that those can learn why.
import type { GuestRef } from '../../common/model/job/guest.ts';
import type { Log } from '../../common/base/log.ts';
import { PATHS } from '../../common/model/paths.ts';
import { list, text, tuple } from '../../common/base/decoder.ts';
import { messageOf } from '../../common/base/errors.ts';
import { readState, saveState } from '../../system/linux/files/state-file.ts';
import { guestKey } from './core/host-request-guard.ts';

const FILE = `${PATHS.run}/ended-orphans.json`;
const MAX_REMEMBERED = 4096;

/** It outlives the agent: a home that has missed the answer to `start` would otherwise run the job a second time. */
export class EndedOrphans {
  readonly #causes = new Map(readState(FILE, list(tuple(text(), text()), MAX_REMEMBERED)));
  readonly #log: Log;

  constructor(log: Log) {
    this.#log = log;
  }

  causeOf(ref: GuestRef): string | undefined {
    return this.#causes.get(guestKey(ref));
  }

  /** The first cause stays. */
  add(ref: GuestRef, cause: string): void {
    if (this.#causes.has(guestKey(ref))) return;
    this.#causes.set(guestKey(ref), cause);
    for (const key of [...this.#causes.keys()].slice(0, -MAX_REMEMBERED)) this.#causes.delete(key);
    try {
      saveState(FILE, [...this.#causes]);
    } catch (error) {
      this.#log.warn('cannot save why a guest was ended', { error: messageOf(error) });
    }
  }
}
