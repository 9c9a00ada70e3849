// The copies of a diskless node's settings that other members store for its next boot.
import { type Decoded, integer, object, optional, text, tuple } from '../../base/decoder.ts';
import type { MemberCall } from './member-api.ts';

/**
 * A replica with a higher version is newer. The same version from two different boots means that neither boot knew
 * the other's settings.
 */
export const decodeSettingsReplica = object({
  /** MAC address of the node's first NIC, which identifies it across boots. */
  mac: text({ pattern: /^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/ }),
  /** 0 means that the node has no settings yet and is asking for them. */
  version: integer(),
  /** ID of the boot in which the settings were made. */
  boot: text({ max: 64, pattern: /^[0-9a-f-]+$/ }),
  /** JSON that only the node itself interprets. */
  settings: text({ max: 2048 }),
});
export type SettingsReplica = Decoded<typeof decodeSettingsReplica>;

/** Stores the caller's replica. The reply is the stored replica, if that is newer. */
export const REPLICATE_CALL: MemberCall = {
  args: tuple(decodeSettingsReplica),
  value: optional(decodeSettingsReplica),
  ms: 5000,
};
