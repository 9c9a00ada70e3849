// What a source remembers between the steps of one migration.
import type { PrecopyChain } from '../../../system/criu/wire/precopy-chain.ts';
import type { Round } from '../core/precopy-rule.ts';

/** It is not saved. A restarted agent has no chain, and sends everything in the final dump. */
export class Departure {
  /** The token of the migration. */
  readonly token: string;
  readonly rounds: Round[] = [];
  /** Undefined if there is no pre-copy, while a round runs, and after a round has failed. */
  chain: PrecopyChain | undefined;
  /** Whether the final dump has used the chain. */
  isIncremental = false;
  hasSentInit = false;
  /** The chain continues that of the guest's last checkpoint, so even a dump without any round can build on it. */
  hasBase = false;
  /** The memory that was sent in all rounds, and an estimate of that figure at the end of the current one. */
  sentBytes = 0;
  dueBytes = 0;

  constructor(token: string) {
    this.token = token;
  }

  /** The round on which the next run of CRIU can build, if any. A checkpoint's base is round 0. */
  get parentRound(): number | undefined {
    return this.chain !== undefined && (this.rounds.length > 0 || this.hasBase) ? this.rounds.length : undefined;
  }

  get transfer(): { readonly sentBytes: number; readonly dueBytes: number } {
    return { sentBytes: this.sentBytes, dueBytes: Math.max(this.sentBytes, this.dueBytes) };
  }
}
