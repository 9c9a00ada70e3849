// The persistent record of a guest. It is stored as JSON, so its property names must not change.
import { boolean, choice, type Decoded, integer, list, object, optional } from '../../../common/base/decoder.ts';
import {
  decodeDumpRecord,
  decodeGuestRef,
  decodeReservation,
  decodeStarted,
  jobIdText,
} from '../../../common/model/job/guest.ts';
import { decodeJobSpec, overlayAddressText, tokenText } from '../../../common/model/job/job-spec.ts';

/** What a restarted agent needs to know about a guest. The host saves it before it begins each step. */
export const decodeGuestRecord = object({
  ref: decodeGuestRef,
  token: tokenText,
  want: decodeReservation,
  state: choice(
    'reserved',
    'receiving',
    'starting',
    'running',
    'quiet',
    'dumping',
    'dumped',
    'restoring',
    'prepared',
    'over',
  ),
  /** The ID of the lane's first job, after which the network is named. It is missing in that job's own record. */
  laneId: optional(jobIdText),
  spec: optional(decodeJobSpec),
  started: optional(decodeStarted),
  /** The host PID of the job's PID 1. */
  pid: optional(integer(1)),
  /** The CPUs of a job with `--cores`. */
  cpus: optional(list(integer())),
  dump: optional(decodeDumpRecord),
  /** True if complete images are here, either dumped or received. */
  images: boolean,
  /** Only the records of earlier releases have it. */
  unlocked: optional(boolean),
  /** The host PIDs of the tasks that were already stopped before the migration. */
  stopped: list(integer(1)),
  /** The tokens of the most recent signals, so that a retried request is not delivered twice. */
  signalled: optional(list(tokenText)),
  /** The overlay address of the migration's target. */
  target: optional(overlayAddressText),
});
export type GuestRecord = Decoded<typeof decodeGuestRecord>;
