// The settings that one member may change on another (`plumpos ctl --on`), and the RPC calls that carry them.
import {
  boolean,
  choice,
  type Decoded,
  either,
  integer,
  list,
  object,
  optional,
  text,
  tuple,
} from '../../base/decoder.ts';
import type { SweepReport } from '../job/job.ts';
import type { MemberCall } from './member-api.ts';
import { POOL_FIELDS, ROLES } from './roles.ts';
import { MAX_SPEED, MIN_SPEED } from '../cpu/speed.ts';

const speed = integer(MIN_SPEED, MAX_SPEED);

/** The only settings that a member accepts from another one. The speed `measured` removes a manual speed. */
const decodeSettingsChange = object({
  block: optional(boolean),
  stay: optional(boolean),
  lstay: optional(boolean),
  quiet: optional(boolean),
  speed: optional(either(choice('measured'), speed)),
  ...POOL_FIELDS,
});
export type SettingsChange = Decoded<typeof decodeSettingsChange>;

const decodeMemberSettings = object({
  block: boolean,
  stay: boolean,
  /** It is also true after `bring`. */
  lstay: boolean,
  quiet: boolean,
  /** The speed that was set manually, if any. */
  speed: optional(speed),
  role: choice(...ROLES),
  hours: text(),
  idleSeconds: integer(),
  loadLimit: integer(),
  cpuLimit: integer(),
  /** Other members may change these settings. A node always allows that. */
  remote: boolean,
  /** Why the member takes no guests now, apart from `block`: its role, its load limit or its clock. */
  unfit: optional(text()),
  /** Why no job can migrate to or from it. */
  immobile: optional(text()),
  /** After a change: no other member has stored this node's settings. */
  unsaved: optional(boolean),
});
export type MemberSettings = Decoded<typeof decodeMemberSettings>;

const decodeSweepName = choice('expel', 'bring');
export type SweepName = Decoded<typeof decodeSweepName>;

const stayed = object({
  id: text(),
  pid: optional(integer()),
  command: text({ max: 2 ** 23 }),
  reason: text({ max: 2 ** 20 }),
});
const decodeSweepReport = object({ moved: integer(), stayed: list(stayed) });

/** The operations on one member's settings. */
export interface ControlOps {
  ctlShow(): Promise<MemberSettings>;
  ctlSet(change: SettingsChange): Promise<MemberSettings>;
  ctlSweep(name: SweepName): Promise<SweepReport>;
}

/** How long expel and bring may take. */
export const SWEEP_TIMEOUT_MS = 1_800_000;

/** The calls with which any member reads or changes the settings of another. */
export const CONTROL_CALLS: Readonly<Record<keyof ControlOps, MemberCall>> = {
  ctlShow: { args: tuple(), value: decodeMemberSettings, ms: 5000 },
  ctlSet: { args: tuple(decodeSettingsChange), value: decodeMemberSettings, ms: 10_000 },
  ctlSweep: { args: tuple(decodeSweepName), value: decodeSweepReport, ms: SWEEP_TIMEOUT_MS },
};

/** The body of POST /v1/members/ctl. It has either `set` or `sweep`. */
export const decodeControlRequest = object({
  on: either(choice('all'), list(text({ max: 256 }), 4096)),
  set: optional(decodeSettingsChange),
  sweep: optional(decodeSweepName),
});
export type ControlRequest = Decoded<typeof decodeControlRequest>;

/** The outcome on one member: its settings, the report of expel or bring, or why it failed. */
export const decodeControlResult = object({
  name: text(),
  overlay: text(),
  settings: optional(decodeMemberSettings),
  report: optional(decodeSweepReport),
  error: optional(text({ max: 8192 })),
});
export type ControlResult = Decoded<typeof decodeControlResult>;
