// Finds the pidfds that CRIU cannot carry.
import { constants } from 'node:fs';
import { CRIU_FOR_PIDFDS, isAtLeast } from '../../../common/model/criu-versions.ts';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { Holder } from './refused-files.ts';
import { readNamespaces } from '../../../system/linux/process/task-facts.ts';
import { readText } from '../../../system/linux/files/read-text.ts';

const PIDFD_THREAD = constants.O_EXCL;

/** @param criu the version that would dump the task, if it is known */
export function pidfdObstacles({ pid, resources }: Holder, criu: string | undefined): Obstacle[] {
  return resources.flatMap(({ fd, target }) => {
    if (target !== 'anon_inode:[pidfd]') return [];
    if (criu !== undefined && !isAtLeast(criu, CRIU_FOR_PIDFDS)) return obstacle('old-criu-pidfd');
    const info = readText(`/proc/${pid}/fdinfo/${fd}`);
    const [, flags = '0', watched] = /^flags:\s+(\d+).*^Pid:\s+(\S+)/ms.exec(info) ?? [];
    const isOfThread = (Number.parseInt(flags, 8) & PIDFD_THREAD) !== 0;
    // A process that has ended has no namespace, and CRIU recreates its pidfd.
    const namespaces = [pid, Number(watched)].map((each) => readNamespaces(each).pid).filter(Boolean);
    return isOfThread || new Set(namespaces).size > 1 ? obstacle('foreign-pidfd') : [];
  });
}
