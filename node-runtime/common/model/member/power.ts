// The requests and RPC calls of `plumpos off`, `plumpos reboot` and `plumpos wake`.
import {
  boolean,
  choice,
  type Decoded,
  either,
  integer,
  list,
  nothing,
  object,
  optional,
  text,
  tuple,
} from '../../base/decoder.ts';
import type { MemberCall } from './member-api.ts';
import { SWEEP_TIMEOUT_MS } from './member-control.ts';

const MAX_NODES = 4096;
const decodeTargets = either(choice('all'), list(text({ max: 256 }), MAX_NODES));
const decodeTexts = list(text({ max: 1024 }), 64);

const decodePowerAction = choice('off', 'reboot');
export type PowerAction = Decoded<typeof decodePowerAction>;

/**
 * Why a node may not come back. It booted from `plumpos serve`, its boot `medium` is gone, its `key` or its `address`
 * was entered after the boot, or no NIC is set to `wake` it.
 */
export const RISKS = ['serve', 'medium', 'key', 'address', 'wake'] as const;
const decodeRisk = choice(...RISKS);
export type Risk = Decoded<typeof decodeRisk>;

/** `losses` names what only this node's RAM holds, apart from its guests. */
const decodePowerState = object({ losses: decodeTexts, risks: list(decodeRisk, 16) });
export type PowerState = Decoded<typeof decodePowerState>;

/** If `isAccepted` is false, the node stays on because of `losses`. */
const decodeSwitchReport = object({ isAccepted: boolean, moved: integer(), losses: decodeTexts });
export type SwitchReport = Decoded<typeof decodeSwitchReport>;

/** The operations on one node's power. A head refuses them all. */
export interface PowerOps {
  powerShow(): Promise<PowerState>;
  /** Names the guests that cannot leave, without moving any. */
  powerGuests(): Promise<readonly string[]>;
  /** Refuses new guests for a minute. Unlike `block`, this is no setting, so it does not outlast a reboot. */
  powerHold(): Promise<void>;
  /** Sends the guests away, and then switches off or reboots unless something would be lost. */
  powerSwitch(action: PowerAction, force: boolean): Promise<SwitchReport>;
}

export const POWER_CALLS: Readonly<Record<keyof PowerOps, MemberCall>> = {
  powerShow: { args: tuple(), value: decodePowerState, ms: 10_000 },
  powerGuests: { args: tuple(), value: decodeTexts, ms: 30_000 },
  powerHold: { args: tuple(), value: nothing, ms: 10_000 },
  powerSwitch: { args: tuple(decodePowerAction, boolean), value: decodeSwitchReport, ms: SWEEP_TIMEOUT_MS },
};

/** The body of POST /v1/members/power. `all` means all nodes that are up, and no head. */
export const decodePowerRequest = object({
  action: decodePowerAction,
  on: decodeTargets,
  force: optional(boolean),
  dryRun: optional(boolean),
});
export type PowerRequest = Decoded<typeof decodePowerRequest>;

/** The outcome on one member. With `error` it stays on, and otherwise `losses` are lost. */
export const decodePowerResult = object({
  name: text(),
  overlay: text(),
  moved: integer(),
  losses: decodeTexts,
  warnings: decodeTexts,
  error: optional(text({ max: 2 ** 17 })),
});
export type PowerResult = Decoded<typeof decodePowerResult>;

/** The body of POST /v1/members/wake. `all` means all remembered nodes that are not up. */
export const decodeWakeRequest = object({ on: decodeTargets });
export type WakeRequest = Decoded<typeof decodeWakeRequest>;

const KNOWN_NODE = { name: text(), macs: list(text({ pattern: /^[\da-f]{2}(:[\da-f]{2}){5}$/ }), 64) };

/** A node that this head has seen. */
const decodeKnownNode = object(KNOWN_NODE);
export type KnownNode = Decoded<typeof decodeKnownNode>;
export const MAX_KNOWN_NODES = MAX_NODES;
export const decodeKnownNodes = list(decodeKnownNode, MAX_KNOWN_NODES);

export const decodeWakeTarget = object({ ...KNOWN_NODE, up: boolean });
export type WakeTarget = Decoded<typeof decodeWakeTarget>;

/** What the local API offers to the tools and the web page. */
export interface PowerApi {
  switch(request: PowerRequest): Promise<readonly PowerResult[]>;
  /** Lists the nodes that this head remembers. */
  known(): Promise<readonly WakeTarget[]>;
  /** Returns the nodes to which it has sent packets. */
  wake(request: WakeRequest): Promise<readonly WakeTarget[]>;
}
