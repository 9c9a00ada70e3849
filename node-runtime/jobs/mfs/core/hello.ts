// Decodes the line with which a member introduces a caller to a file server (jobs/mfs/native/mfs/caller.c).
import { PlumpError } from '../../../common/base/errors.ts';
import { decodeGuestRef, type GuestRef } from '../../../common/model/job/guest.ts';
import { decodeJobUser, type JobUser } from '../../../common/model/job/job-spec.ts';

/** Who the caller claims to be: a job on the sender, or a local user of the sender. */
export type Hello = { readonly job: GuestRef } | { readonly user: JobUser };

export const MAX_HELLO_BYTES = 4096;

/** @throws PlumpError PLUMP_PROTOCOL */
export function decodeHello(line: string): Hello {
  const job = /^job (\w+)-(\d+) (\S+)\n$/.exec(line);
  if (job) return { job: decodeGuestRef({ id: job[1], generation: Number(job[2]), home: job[3] }, 'the job') };
  const [uid, gid, ...groups] = /^user ((?:\d+ ){2,}) ?\n$/.exec(line)?.[1]?.trim().split(' ').map(Number) ?? [];
  if (uid === undefined) throw new PlumpError('PLUMP_PROTOCOL', 'an /mfs connection must begin with its job or user');
  return { user: decodeJobUser({ uid, gid, groups }, 'the user') };
}
