// The RPC calls between members, with their decoders and timeouts.
import { type Decoder, integer, list, nothing, optional, tuple } from '../../base/decoder.ts';
import {
  decodeDumpRecord,
  decodeFileParts,
  decodeFindings,
  decodeGuestExit,
  decodeGuestRef,
  decodeGuestView,
  decodeImageTarget,
  decodeLaneOffer,
  decodeMemberLoad,
  decodeOffloadRequest,
  decodeOffloadResult,
  decodePrecopyRecord,
  decodeQuiesceRecord,
  decodeReservation,
  decodeStarted,
} from '../job/guest.ts';
import type { HomeOps, HostOps } from '../job/guest-ops.ts';
import { decodeJobSpec, decodeJobTraits, tokenText } from '../job/job-spec.ts';
import { decodeObstacles } from '../obstacles/obstacle.ts';

/** One call: POST /v1/NAME on the overlay, with the arguments as a JSON array. */
export interface MemberCall {
  readonly args: Decoder<readonly unknown[]>;
  readonly value: Decoder<unknown>;
  /** The caller's timeout in milliseconds. */
  readonly ms: number;
}

const ref = decodeGuestRef;
const move = integer(1);
const done = { value: nothing };

/** The calls from a home to a host of its jobs. */
export const HOST_CALLS: Readonly<Record<keyof HostOps, MemberCall>> = {
  reserve: { args: tuple(ref, decodeReservation), ...done, ms: 5000 },
  start: { args: tuple(ref, decodeJobSpec, tokenText, optional(decodeReservation)), value: decodeStarted, ms: 30_000 },
  cantmove: { args: tuple(ref), value: decodeObstacles, ms: 30_000 },
  scan: { args: tuple(ref), value: decodeFindings, ms: 600_000 },
  dropHold: { args: tuple(ref), ...done, ms: 5000 },
  libraries: { args: tuple(ref), value: decodeFileParts, ms: 30_000 },
  prepare: { args: tuple(ref, decodeJobSpec, optional(decodeFileParts)), ...done, ms: 90_000 },
  quiet: { args: tuple(ref, move), value: decodeQuiesceRecord, ms: 20_000 },
  // These may run as long as the images make progress: a large job takes a long time on a slow network.
  link: { args: tuple(ref, decodeImageTarget), value: decodePrecopyRecord, ms: 180_000 },
  precopy: { args: tuple(ref, decodeImageTarget), value: decodePrecopyRecord, ms: 21_600_000 },
  dump: { args: tuple(ref, decodeImageTarget), value: decodeDumpRecord, ms: 21_600_000 },
  send: { args: tuple(ref, decodeImageTarget), ...done, ms: 21_600_000 },
  restore: {
    args: tuple(ref, decodeJobSpec, tokenText, decodeDumpRecord),
    ...done,
    ms: 120_000,
  },
  go: { args: tuple(ref), ...done, ms: 15_000 },
  resume: { args: tuple(ref, move), ...done, ms: 90_000 },
  discard: { args: tuple(ref, optional(decodeLaneOffer)), value: decodeGuestExit, ms: 30_000 },
  signal: { args: tuple(ref, integer(1, 64), tokenText), ...done, ms: 5000 },
  nice: { args: tuple(ref, integer(-20, 19)), ...done, ms: 5000 },
  steer: { args: tuple(ref, decodeJobTraits), ...done, ms: 5000 },
  list: { args: tuple(), value: list(decodeGuestView, 4096), ms: 5000 },
};

/** The calls from a host to a home. */
export const HOME_CALLS: Readonly<Record<keyof HomeOps, MemberCall>> = {
  exited: { args: tuple(ref, decodeGuestExit), ...done, ms: 10_000 },
  takeAway: { args: tuple(ref), ...done, ms: 900_000 },
  findRoom: { args: tuple(ref, integer()), ...done, ms: 900_000 },
  giveAway: { args: tuple(ref, decodeOffloadRequest), value: decodeOffloadResult, ms: 900_000 },
};

/** Returns a member's load. Any member may call it. */
export const LOAD_CALL: MemberCall = { args: tuple(), value: decodeMemberLoad, ms: 5000 };

/** Returns a member's wall clock in milliseconds since 1970, for setting the caller's clock. */
export const TIME_CALL: MemberCall = { args: tuple(), value: integer(), ms: 2000 };
