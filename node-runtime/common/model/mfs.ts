// The names, shared directories and calls of /mfs, the file system that shows other members' files
// (docs/internals/files.md).
import { boolean, type Decoded, list, object, optional, text, tuple } from '../base/decoder.ts';
import { decodeGuestRef, type GuestRef } from './job/guest.ts';
import { decodeJobUser, overlayAddressText } from './job/job-spec.ts';
import type { MemberCall } from './member/member-api.ts';
import { PATHS } from './paths.ts';

export const MFS = {
  directory: '/mfs',
  /** updatedb skips this type by default. */
  type: 'fuse.mfs',
  source: 'plumpos-mfs',
  /** The files through which the agent and the file system's process inform each other. */
  run: `${PATHS.run}/mfs`,
} as const;

/** These hold the state of this machine instead of files. */
export const SYSTEM_DIRECTORIES = ['/proc', '/sys', '/dev', '/run', MFS.directory];

export const MAX_SHARES = 64;

/** Whether the path is /mfs or lies below it. */
export function isInMfs(path: string): boolean {
  return path === MFS.directory || path.startsWith(`${MFS.directory}/`);
}

/** The hidden directory that a job has as its /mfs. Everything below it is done with that job's rights. */
export function jobDirectory({ home, id, generation }: GuestRef, uid: number): string {
  return `${MFS.directory}/.job,${uid},${id}-${generation},${home}`;
}

const sharePath = text({ max: 1024, pattern: /^\/\P{Cc}*$/u });

/** A directory that this member shares. */
const decodeShare = object({ path: sharePath, readOnly: boolean });
export type Share = Decoded<typeof decodeShare>;
export const decodeShares = list(decodeShare, MAX_SHARES + 1);

/** The body of `POST /v1/shares`. */
export const decodeShareChange = object({
  add: optional(list(decodeShare, MAX_SHARES)),
  remove: optional(list(sharePath, MAX_SHARES)),
});
export type ShareChange = Decoded<typeof decodeShareChange>;

/** A caller of a file server: a job on `host` or, without a job, a local user of `host`. */
const decodeClaim = object({ host: overlayAddressText, job: optional(decodeGuestRef) });
export type Claim = Decoded<typeof decodeClaim>;

/** A home's confirmation that a caller is one of its users. */
const decodeConfirmation = object({
  /** Stands for this home at the member that asks. It lasts over the home's reboots, and no other member knows it. */
  homeKey: text({ max: 32, pattern: /^[0-9a-f]{32}$/ }),
  /** The user of the job. */
  user: optional(decodeJobUser),
});
export type Confirmation = Decoded<typeof decodeConfirmation>;

/** A file server asks a home about a caller. The home answers PLUMP_DENIED if the claim is false. */
export const CONFIRM_CALL: MemberCall = { args: tuple(decodeClaim), value: decodeConfirmation, ms: 5000 };
