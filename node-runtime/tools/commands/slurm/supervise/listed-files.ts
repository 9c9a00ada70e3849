// Opens a Slurm job's logs and input. A confined user's hosts can write job files and make links in her directories.
import { closeSync, constants, existsSync, mkdirSync, openSync, readlinkSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '../../../../common/base/errors.ts';
import { isWithin } from '../../../../common/base/is-within.ts';
import type { Confinement } from '../../../../common/model/job/confinement.ts';
import { agentClient } from '../../../client/agent-client.ts';

const { O_CREAT, O_DIRECTORY, O_NOFOLLOW, O_WRONLY } = constants;
const O_PATH = 0o1000_0000;
/** The jobs that start within this time share one answer. */
const LIST_MS = 500;
/** No job may change these, because they can make the user's own commands run programs. */
const PROTECTED = /\/\.git(?:\/|$)|\/plumpos\.config\.json$/i;

/** Undefined unless the user is confined. */
let list: Confinement | undefined;
let asked: Promise<boolean> | undefined;

/** Call it before the other functions. Returns false if the agent has not answered, and the list may be outdated. */
export function updateList(): Promise<boolean> {
  const expire = () => void setTimeout(() => (asked = undefined), LIST_MS).unref();
  return (asked ??= agentClient()
    .confinement()
    .then(
      (view) => {
        list = view.confined ? view : undefined;
        return true;
      },
      () => false,
    )
    .finally(expire));
}

/** Returns the path to open. @throws PlumpError PLUMP_REFUSED if the user's list does not allow that */
export function checkJobFile(file: string, isLog: boolean): string {
  if (list === undefined) return file;
  // /dev/stdout leads to a pipe without a path.
  const real = isWithin(file, '/dev') && !isWithin(file, '/dev/shm') ? file : realPathOf(file);
  const innermost = [...list.write, ...list.read]
    .filter((top) => isWithin(real, top))
    .toSorted()
    .at(-1);
  const isWritable = innermost !== undefined && list.write.includes(innermost) && !PROTECTED.test(real);
  if (real === '/dev/null' || (isLog ? isWritable : innermost !== undefined)) return real;
  const what = `the job's ${isLog ? 'log' : 'input'} ${file}${real === file ? '' : `, which leads to ${real},`}`;
  throw new PlumpError('PLUMP_REFUSED', `your jobs are confined, and ${what} is outside of what your list allows`, {
    hint: `name a file in a ${isLog ? 'writable' : 'listed'} directory, as 'plumpos confine' prints them`,
  });
}

/** With O_CREAT it creates the directories too. @throws as {@link checkJobFile} does */
export function openJobFile(file: string, flags: number): number {
  const place = checkJobFile(file, (flags & O_WRONLY) !== 0);
  if (flags & O_CREAT) mkdirSync(path.dirname(place), { recursive: true });
  return list === undefined ? openSync(place, flags) : openWithoutLinks(place, flags);
}

/** A host may have made another link since the check. */
function openWithoutLinks(real: string, flags: number): number {
  using cleanUp = new DisposableStack();
  const directory = `/proc/self/fd/${cleanUp.adopt(openSync(path.dirname(real), O_PATH | O_DIRECTORY), closeSync)}`;
  if (readlinkSync(directory) !== path.dirname(real)) throw new Error(`the directory of ${real} has been replaced`);
  return openSync(`${directory}/${path.basename(real)}`, flags | O_NOFOLLOW);
}

/** The missing end of the path stays as it is. */
function realPathOf(file: string): string {
  return existsSync(file) ? realpathSync.native(file) : path.join(realPathOf(path.dirname(file)), path.basename(file));
}
