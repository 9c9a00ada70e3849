// Stores the settings replicas that this member holds for other machines.
import { PlumpError } from '../../../common/base/errors.ts';
import type { SettingsReplica } from '../../../common/model/member/settings-replica.ts';

/** The maximum number of replicas. Beyond it, the least recently updated one is dropped. */
export const MAX_REPLICAS = 4096;

/** Replicas by MAC address. */
export class ReplicaStore {
  readonly #replicas: Map<string, SettingsReplica>;
  readonly #save: (all: readonly SettingsReplica[]) => void;

  /** @param replicas the previously saved replicas @param save persists all replicas after a change */
  constructor(replicas: readonly SettingsReplica[], save: (all: readonly SettingsReplica[]) => void) {
    this.#replicas = new Map(replicas.map((replica) => [replica.mac, replica]));
    this.#save = save;
  }

  /**
   * Stores a replica if it is newer than the one held here.
   * @param macs the sender's MAC addresses; a member may exchange only its own settings
   * @returns the replica held here, if the sender should adopt it
   * @throws PlumpError PLUMP_DENIED if the replica's MAC address is not the sender's
   */
  exchange(received: SettingsReplica, macs: readonly string[]): SettingsReplica | undefined {
    const { mac, version, boot } = received;
    if (!macs.includes(mac))
      throw new PlumpError(
        'PLUMP_DENIED',
        `cannot exchange the settings of ${mac}: the sender has no such MAC address`,
      );
    const stored = this.#replicas.get(mac);
    if (stored !== undefined && stored.version > version) return stored;
    if (stored !== undefined && stored.version === version) return stored.boot === boot ? undefined : stored;
    if (version === 0) return undefined;
    this.#replicas.delete(mac);
    this.#replicas.set(mac, received);
    const [oldest] = this.#replicas.keys();
    if (this.#replicas.size > MAX_REPLICAS && oldest !== undefined) this.#replicas.delete(oldest);
    this.#save([...this.#replicas.values()]);
    return undefined;
  }
}
