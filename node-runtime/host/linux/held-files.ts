// Lists the files of home that a job's stopped tasks have open or mapped, without any request to the file server.
import path from 'node:path';
import { isHomeFile } from '../../job/core/home-mounts.ts';
import { readBytes, readText } from '../../linux/read-text.ts';
import { readDescriptors } from '../../linux/task-facts.ts';
import type { HeldFile } from '../../model/guest.ts';
import type { JobSpec } from '../../model/job-spec.ts';
import type { TaskStatus } from '../../model/task.ts';

type Task = Pick<TaskStatus, 'hostPid' | 'name'>;

/** CRIU saves the contents of deleted files, and /proc shows a newline in a mapping's name ambiguously. */
const UNNAMED = / \(deleted\)$|\\012/;
const MAPPING = /^\S+ ...(.) \S+ \S+ (\d+) +(\/.*)$/gm;
/** These are read piece by piece while they run. */
const SCRIPT_NAME = /\.(?:sh|bash|zsh|ksh|csh|[Rr]|pl|py|rb|lua|tcl|m|gp|awk|sql|jar)$/;
const SHELL = /^(?:ba|da|z|k|mk|a|c|tc)?sh$/;
/** Shells keep their script on a descriptor above those of the user's redirections. */
const FIRST_SHELL_FD = 10;
/** The kernel names a task after its script, up to this length. */
const MAX_TASK_NAME = 15;
const ACCESS_MODE = 3;

export function readHeldFiles(tasks: readonly Task[], spec: Pick<JobSpec, 'mounts' | 'files'>): HeldFile[] {
  const isNamed = (name: string) => name.startsWith('/') && !UNNAMED.test(name) && isHomeFile(spec.mounts, name);
  const files = new Map<string, HeldFile>();
  for (const task of tasks)
    for (const { inode, ...file } of [...mappedFiles(task), ...openFiles(task, isNamed)]) {
      const isCode = file.isCode || files.get(file.path)?.isCode === true;
      if (isNamed(file.path))
        files.set(file.path, { ...file, isCode, ...(spec.files && inode !== undefined && { inode }) });
    }
  return [...files.values()];
}

function mappedFiles({ hostPid }: Task): HeldFile[] {
  const mappings = [...readBytes(`/proc/${hostPid}/maps`).matchAll(MAPPING)];
  return mappings.map(([, sharing, inode = '', name = '']) => ({ path: name, inode, isCode: sharing === 'p' }));
}

function openFiles(task: Task, isNamed: (name: string) => boolean): HeldFile[] {
  const descriptors = readDescriptors(task.hostPid).filter(({ target }) => isNamed(target));
  return descriptors.map(({ fd, target }) => {
    const info = readText(`/proc/${task.hostPid}/fdinfo/${fd}`);
    const [flags = '0', inode] = [/^flags:\s+(\d+)/m.exec(info)?.[1], /^ino:\s+(\d+)/m.exec(info)?.[1]];
    const isReadOnly = (Number.parseInt(flags, 8) & ACCESS_MODE) === 0;
    return { path: target, isCode: isReadOnly && isScript(task, fd, target), ...(inode !== undefined && { inode }) };
  });
}

function isScript({ name }: Task, fd: number, file: string): boolean {
  const isNamedAfterIt = path.basename(file).slice(0, MAX_TASK_NAME) === name;
  return isNamedAfterIt || SCRIPT_NAME.test(file) || (SHELL.test(name) && fd >= FIRST_SHELL_FD);
}
