// What a node tells other members about its hardware.
import { boolean, type Decoded, integer, list, object, optional, text, tuple } from '../../base/decoder.ts';
import type { MemberCall } from './member-api.ts';

export const MAX_REPORT_LINES = 500;

const decodeLink = object({
  name: text({ max: 64 }),
  /** Missing if the driver does not tell it. */
  speedMbit: optional(integer(1)),
  isHalfDuplex: boolean,
  /** Since the boot, in both directions. */
  packets: integer(),
  errors: integer(),
});
export type Link = Decoded<typeof decodeLink>;

const FACTS = {
  /** The wired NICs that have a link. */
  links: list(decodeLink, 64),
  /** Of its hottest sensor. */
  temperatureC: optional(integer()),
  /** The reading of a sensor that is near its critical temperature. */
  hotC: optional(integer()),
  /** The errors in its RAM that ECC has corrected since the boot. */
  correctedErrors: optional(integer()),
  /** The lines of its hardware report, if the caller has asked for them. */
  report: optional(list(text({ max: 1024 }), MAX_REPORT_LINES)),
};
const decodeHardware = object(FACTS);
export type Hardware = Decoded<typeof decodeHardware>;

export interface HardwareOps {
  /** @throws PlumpError PLUMP_REFUSED on a head */
  hardware(withReport: boolean): Promise<Hardware>;
}

export const HARDWARE_CALL: MemberCall = { args: tuple(boolean), value: decodeHardware, ms: 90_000 };

/** One node's answer in `GET /v1/members/hardware`. It has either `error` or `links`. */
export const decodeHardwareResult = object({
  name: text(),
  overlay: text(),
  ...FACTS,
  links: optional(FACTS.links),
  error: optional(text({ max: 8192 })),
});
export type HardwareResult = Decoded<typeof decodeHardwareResult>;
