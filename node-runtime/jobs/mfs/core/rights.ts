// Decides with whose rights a file server acts for a caller. See "/mfs" in docs/reference/security.md.
import { PlumpError } from '../../../common/base/errors.ts';
import { comingCopies, type Job } from '../../job/core/job.ts';
import type { JobUser } from '../../../common/model/job/job-spec.ts';
import type { Claim, Confirmation } from '../../../common/model/mfs.ts';
import type { Hello } from './hello.ts';
import { hasEnded } from '../../job/core/job-state.ts';

const NOBODY = 65_534;

export interface Rights {
  /** The credentials of the server's process. They are never root's. */
  readonly actsAs: JobUser;
  /** The ids that the caller sees on the files of `actsAs`. */
  readonly shownAs: Pick<JobUser, 'uid' | 'gid'>;
  /** This member is the caller's home, so its ids mean the same to her. */
  readonly isLocal: boolean;
}

export interface RightsDeps {
  readonly self: string;
  /** Asks a home, which may be this member. @throws PlumpError PLUMP_DENIED if the claim is false */
  confirm(home: string, claim: Claim): Promise<Confirmation>;
  /** Returns the id of a user of another home. A head has no such ids. */
  readonly anonymousId: ((homeKey: string, uid: number) => number) | undefined;
}

/**
 * Root on the sender can write any hello. It is therefore believed only about the sender's own users, who have no
 * account here, and a job counts only if its home confirms that it is on the sender.
 * @throws PlumpError PLUMP_DENIED
 */
export async function rightsOf(deps: RightsDeps, sender: string, hello: Hello): Promise<Rights> {
  const home = 'job' in hello ? hello.job.home : sender;
  const confirm = () => deps.confirm(home, { host: sender, ...('job' in hello && hello) });
  const confirmed = 'job' in hello ? await confirm() : undefined;
  const user = 'job' in hello ? confirmed?.user : hello.user;
  const isLocal = home === deps.self;
  if (user === undefined || user.uid === 0 || user.uid === NOBODY) return anonymous(NOBODY, undefined, isLocal);
  if (isLocal && user.grant !== undefined) return anonymous(NOBODY, undefined, false);
  if (isLocal) {
    const actsAs = { uid: user.uid, gid: user.gid || NOBODY, groups: user.groups.filter((group) => group !== 0) };
    return { actsAs, shownAs: actsAs, isLocal };
  }
  if (deps.anonymousId === undefined) return anonymous(NOBODY, undefined, false);
  return anonymous(deps.anonymousId((confirmed ?? (await confirm())).homeKey, user.uid), user, false);
}

function anonymous(id: number, shownAs: JobUser | undefined, isLocal: boolean): Rights {
  const actsAs = { uid: id, gid: id, groups: [] };
  return { actsAs, shownAs: shownAs ?? actsAs, isLocal };
}

/** What a home needs to know about a job to confirm a claim. */
export type HomeJob = Pick<Job, 'id' | 'host' | 'generation' | 'token' | 'state' | 'trial'> & {
  readonly spec: Pick<Job['spec'], 'user'>;
};

/**
 * Checks a claim at its home, and returns the user of the job. A job counts on its host and on the target of its
 * migration or trial, which must open its files. A stale copy never counts.
 * @throws PlumpError PLUMP_DENIED
 */
export function confirmedUser(self: string, jobs: readonly HomeJob[], claim: Claim): JobUser | undefined {
  const { host, job: ref } = claim;
  if (ref === undefined && host === self) return undefined;
  const job = jobs.find((each) => ref?.home === self && each.id === ref.id && !hasEnded(each));
  const copies = job === undefined ? [] : [{ to: job.host, generation: job.generation }, ...comingCopies(job)];
  if (copies.some((copy) => copy.to === host && copy.generation === ref?.generation)) return job?.spec.user;
  throw new PlumpError('PLUMP_DENIED', `this home has no such job or user on ${host}`);
}
