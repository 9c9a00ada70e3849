// Versions this member's own settings, and merges them with a replica after a reboot.
import type { SettingsReplica } from '../../../common/model/member/settings-replica.ts';

/** The version of this member's settings and the boot in which it was made. */
export interface OwnState {
  readonly version: number;
  readonly boot: string;
  /** The names of the settings that were changed since boot. */
  readonly touched: readonly string[];
}

type Settings = Readonly<Record<string, unknown>>;

/** Returns the state of a member that has just booted. */
export function untouched(boot: string): OwnState {
  return { version: 0, boot, touched: [] };
}

/** Returns the state after the settings `keys` were changed during the current boot. */
export function withSet(state: OwnState, keys: readonly string[], boot: string): OwnState {
  return { version: state.version + 1, boot, touched: [...new Set([...state.touched, ...keys])] };
}

/**
 * Adopts a newer replica, and keeps the settings that were changed since this boot. If there are such settings, it also
 * merges them with an equally new replica from another boot.
 * @param boot the current boot ID
 * @returns undefined if the replica brings nothing new
 */
export function withReplica(
  state: OwnState,
  settings: Settings,
  replica: Pick<SettingsReplica, 'version' | 'boot'> & { readonly settings: Settings },
  boot: string,
): { readonly state: OwnState; readonly settings: Settings } | undefined {
  const same = replica.version === state.version && replica.boot === state.boot;
  if (same || replica.version < state.version) return undefined;
  const { touched } = state;
  // The node keeps the first of two equally new replicas. Otherwise it would alternate between them.
  if (touched.length === 0 && replica.version === state.version) return undefined;
  if (touched.length === 0)
    return { state: { ...state, version: replica.version, boot: replica.boot }, settings: replica.settings };
  const own = Object.fromEntries(touched.map((key) => [key, settings[key]]));
  return { state: { version: replica.version + 1, boot, touched }, settings: { ...replica.settings, ...own } };
}
