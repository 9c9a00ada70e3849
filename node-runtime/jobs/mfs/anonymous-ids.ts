// Gives each user of another home an id that no account on this node has, so that her files in scratch are her own.
import { list, text } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { readState, saveState } from '../../system/linux/files/state-file.ts';
import { C_CONSTANTS } from '../../common/model/c-constants.ts';

/** The table lasts as long as the scratch directory, which is until the next boot. */
export class AnonymousIds {
  readonly #file: string;
  #users: readonly string[];

  constructor(file: string) {
    this.#file = file;
    this.#users = readState(file, list(text(), C_CONSTANTS.MAX_ANONYMOUS_IDS)) ?? [];
  }

  /** An id is saved before it is used, and never given to a second user. @throws PlumpError PLUMP_DENIED */
  of(homeKey: string, uid: number): number {
    const user = `${homeKey} ${uid}`;
    if (!this.#users.includes(user)) {
      if (this.#users.length >= C_CONSTANTS.MAX_ANONYMOUS_IDS)
        throw new PlumpError(
          'PLUMP_DENIED',
          `${C_CONSTANTS.MAX_ANONYMOUS_IDS} users have used this node's files, which is the maximum`,
        );
      saveState(this.#file, [...this.#users, user]);
      this.#users = [...this.#users, user];
    }
    return C_CONSTANTS.FIRST_ANONYMOUS_ID + this.#users.indexOf(user);
  }
}
