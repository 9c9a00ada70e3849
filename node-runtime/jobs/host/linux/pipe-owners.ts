// CRIU creates a job's pipes as root, and the job could then not open /dev/stdout or /dev/fd/N.
import { chownSync, closeSync, openSync, readlinkSync } from 'node:fs';
import { readDescriptors } from '../../../system/linux/process/task-facts.ts';
import type { JobUser } from '../../../common/model/job/job-spec.ts';

const O_PATH = 0o1000_0000;
const isPipe = (target: string): boolean => target.startsWith('pipe:[');

/** Makes the user the owner of each pipe of these stopped processes. */
export function givePipesTo({ uid, gid }: JobUser, pids: readonly number[]): void {
  const links = pids.flatMap((pid) =>
    readDescriptors(pid).map(({ fd, target }) => [target, `/proc/${pid}/fd/${fd}`] as const),
  );
  for (const link of new Map(links.filter(([target]) => isPipe(target))).values()) {
    const fd = openSync(link, O_PATH);
    try {
      // The user could have continued the process, and put another file in its place.
      if (isPipe(readlinkSync(`/proc/self/fd/${fd}`))) chownSync(`/proc/self/fd/${fd}`, uid, gid);
    } finally {
      closeSync(fd);
    }
  }
}
