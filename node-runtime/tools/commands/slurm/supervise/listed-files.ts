// Opens a Slurm job's logs and input. A confined user's hosts can make links in her listed directories.
import { closeSync, constants, existsSync, mkdirSync, openSync, readlinkSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { isWithin } from '../../../../common/base/is-within.ts';
import type { Confinement } from '../../../../common/model/job/confinement.ts';
import { agentClient } from '../../../client/agent-client.ts';

const { O_CREAT, O_DIRECTORY, O_NOFOLLOW, O_WRONLY } = constants;
const O_PATH = 0o1000_0000;
/** The jobs that start within this time share one answer. */
const LIST_MS = 500;

let list: Confinement = { write: [], read: [], hide: [] };
let asked: Promise<void> | undefined;

/** Call it before {@link openJobFile}. If the agent does not answer, no job starts either. */
export function updateList(): Promise<void> {
  const expire = () => void setTimeout(() => (asked = undefined), LIST_MS).unref();
  return (asked ??= agentClient()
    .confinement()
    .then(
      (view) => void (list = view),
      () => {},
    )
    .finally(expire));
}

/** With O_CREAT it creates the directories too. @throws if the path enters a listed directory, and leaves the list */
export function openJobFile(file: string, flags: number): number {
  const listed = [...list.write, ...list.read];
  const isListed = (place: string) => listed.some((top) => isWithin(place, top));
  if (listed.length === 0 || !directoriesOf(file).some((each) => isListed(realPathOf(each)))) {
    if (flags & O_CREAT) mkdirSync(path.dirname(file), { recursive: true });
    return openSync(file, flags);
  }
  const real = realPathOf(file);
  const innermost = listed
    .filter((top) => isWithin(real, top))
    .toSorted()
    .at(-1);
  const isAllowed = innermost !== undefined && ((flags & O_WRONLY) === 0 || list.write.includes(innermost));
  if (real !== path.resolve(file) && real !== '/dev/null' && !isAllowed)
    throw new Error(`${file} leads to ${real}, which is outside of what 'plumpos confine' allows`);
  if (flags & O_CREAT) mkdirSync(path.dirname(real), { recursive: true });
  return openWithoutLinks(real, flags);
}

/** A host may have made another link since the check. */
function openWithoutLinks(real: string, flags: number): number {
  using cleanUp = new DisposableStack();
  const directory = `/proc/self/fd/${cleanUp.adopt(openSync(path.dirname(real), O_PATH | O_DIRECTORY), closeSync)}`;
  if (readlinkSync(directory) !== path.dirname(real)) throw new Error(`the directory of ${real} has been replaced`);
  return openSync(`${directory}/${path.basename(real)}`, flags | O_NOFOLLOW);
}

function directoriesOf(file: string): string[] {
  const parent = path.dirname(file);
  return parent === file ? [] : [parent, ...directoriesOf(parent)];
}

/** The missing end of the path stays as it is. */
function realPathOf(file: string): string {
  return existsSync(file) ? realpathSync.native(file) : path.join(realPathOf(path.dirname(file)), path.basename(file));
}
