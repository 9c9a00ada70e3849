// Stores the settings replicas that this member holds for other machines.
import { PlumpError } from '../../base/errors.ts';
import type { SettingsReplica } from '../../model/settings-replica.ts';

/** The maximum number of replicas. Beyond it, the least recently updated one is dropped. */
export const MAX_KEPT = 4096;

/** Replicas by MAC address. */
export class ReplicaStore {
  readonly #kept: Map<string, SettingsReplica>;
  readonly #keep: (all: readonly SettingsReplica[]) => void;

  /** @param replicas the previously saved replicas @param save persists all replicas after a change */
  constructor(kept: readonly SettingsReplica[], keep: (all: readonly SettingsReplica[]) => void) {
    this.#kept = new Map(kept.map((one) => [one.mac, one]));
    this.#keep = keep;
  }

  /**
   * Stores a replica if it is newer than the one held here.
   * @param macs the sender's MAC addresses; a member may exchange only its own settings
   * @returns the replica held here, if the sender should adopt it
   * @throws PlumpError PLUMP_DENIED if the replica's MAC address is not the sender's
   */
  exchange(given: SettingsReplica, macs: readonly string[]): SettingsReplica | undefined {
    const { mac, version, boot } = given;
    if (!macs.includes(mac))
      throw new PlumpError(
        'PLUMP_DENIED',
        `cannot exchange the settings of ${mac}: the sender has no such MAC address`,
      );
    const here = this.#kept.get(mac);
    if (here !== undefined && here.version > version) return here;
    if (here !== undefined && here.version === version) return here.boot === boot ? undefined : here;
    if (version === 0) return undefined;
    this.#kept.delete(mac);
    this.#kept.set(mac, given);
    const [oldest] = this.#kept.keys();
    if (this.#kept.size > MAX_KEPT && oldest !== undefined) this.#kept.delete(oldest);
    this.#keep([...this.#kept.values()]);
    return undefined;
  }
}
