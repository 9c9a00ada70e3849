// Lists the files of home that a job's stopped tasks have open or mapped.
import { isHomeFile } from '../../job/core/home-mounts.ts';
import { parseMappings } from '../../../system/linux/process/mappings.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { readDescriptors, readHeldPaths } from '../../../system/linux/process/task-facts.ts';
import type { HeldFile } from '../../../common/model/job/guest.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import { inodeOf, isSharedWritable } from '../../../common/model/job/mapping.ts';
import type { TaskStatus } from '../../../common/model/job/task.ts';
import { isScript } from '../../../common/guesses/file-names.ts';
import { requireTaskText } from '../../../system/linux/process/task-files.ts';

type Task = Pick<TaskStatus, 'hostPid' | 'name'>;
type Spec = Pick<JobSpec, 'mounts'>;
type UsedFile = HeldFile & { readonly isReadOnly: boolean };

/** CRIU saves the contents of deleted files. */
const UNNAMED = / \(deleted\)$/;
const ACCESS_MODE = 3;

/** It sends no request to the file server. */
export function readHeldFiles(tasks: readonly Task[], spec: Spec): HeldFile[] {
  const isNamed = (name: string) => name.startsWith('/') && !UNNAMED.test(name) && isHomeFile(spec.mounts, name);
  const files = new Map<string, HeldFile>();
  for (const task of tasks)
    for (const file of [...mappedFiles(task), ...openFiles(task, isNamed)]) {
      const isCode = file.isCode || files.get(file.path)?.isCode === true;
      const isReadOnly = file.isReadOnly && files.get(file.path)?.isReadOnly !== false;
      if (isNamed(file.path)) files.set(file.path, { ...file, isCode, isReadOnly });
    }
  return [...files.values()];
}

/**
 * Lists home's files that any job holds, and all paths of each task. The paths are read last: a file that is missing
 * from `files` because it has just been replaced must appear in them as deleted, or the target accepts its replacement.
 */
export function listHeld(tasks: readonly Task[], spec: Spec): { files: HeldFile[]; paths: string[][] } {
  return { files: readHeldFiles(tasks, spec), paths: tasks.map(({ hostPid }) => readHeldPaths(hostPid)) };
}

function mappedFiles({ hostPid }: Task): UsedFile[] {
  const mappings = parseMappings(requireTaskText(hostPid, 'maps'));
  // /proc shows a newline in a mapping's name ambiguously.
  return mappings
    .filter(({ name }) => name.startsWith('/') && !name.includes('\n'))
    .map((mapping) => ({
      path: mapping.name,
      inode: inodeOf(mapping),
      isCode: mapping.permissions.endsWith('p'),
      isReadOnly: !isSharedWritable(mapping),
    }));
}

function openFiles(task: Task, isNamed: (name: string) => boolean): UsedFile[] {
  const descriptors = readDescriptors(task.hostPid).filter(({ target }) => isNamed(target));
  return descriptors.map(({ fd, target }) => {
    const info = readText(`/proc/${task.hostPid}/fdinfo/${fd}`);
    const [flags = '0', inode] = [/^flags:\s+(\d+)/m.exec(info)?.[1], /^ino:\s+(\d+)/m.exec(info)?.[1]];
    const bits = Number.parseInt(flags, 8);
    const isReadOnly = (bits & ACCESS_MODE) === 0;
    return {
      path: target,
      isReadOnly,
      isCode: isReadOnly && isScript(task.name, fd, target),
      ...(inode !== undefined && { inode }),
    };
  });
}
