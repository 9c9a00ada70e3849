// Holds on to a file that a running task has open, so that it cannot be confused with the next one of the same name.
import { closeSync, openSync } from 'node:fs';
import { readDescriptor, readFileLinks } from '../../../system/linux/process/task-facts.ts';
import { O_PATH, type OpenResource } from './open-resources.ts';

export interface PinnedFile extends Disposable {
  /** Leads every process of this machine to the file. */
  readonly link: string;
  /** Whether the file has the name under which the task held it, or is deleted just as it was. */
  isUnchanged(): boolean;
}

/** Returns undefined if the task no longer holds a file of this name. It sends no request to a file server. */
export function pinFile(pid: number, { target, fd }: OpenResource): PinnedFile | undefined {
  const name = fd === undefined ? readFileLinks(pid).get(target) : `fd/${fd}`;
  const own = name === undefined ? undefined : openPath(`/proc/${pid}/${name}`);
  if (own === undefined) return undefined;
  const isUnchanged = () => readDescriptor(process.pid, own) === target;
  if (isUnchanged())
    return { link: `/proc/${process.pid}/fd/${own}`, isUnchanged, [Symbol.dispose]: () => closeSync(own) };
  closeSync(own);
  return undefined;
}

function openPath(link: string): number | undefined {
  try {
    return openSync(link, O_PATH);
  } catch {
    // The task has closed the file or has exited.
    return undefined;
  }
}
