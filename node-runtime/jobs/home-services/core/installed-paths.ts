// Translates the directories of installed software to the volumes of a file server.
import { isWithin } from '../../../common/base/is-within.ts';
import type { FileAccess } from '../../../common/model/job/job-spec.ts';
import { below } from './bind-mounts.ts';

/** Returns the arguments of `homefs declare`. A declaration does not reach into the mounts below its directory. */
export function installedPaths(directories: readonly string[], volumes: FileAccess['volumes']): string[] {
  const innermostFirst = volumes.toSorted((a, b) => b.path.length - a.path.length);
  return directories.flatMap((directory) => {
    const volume = innermostFirst.find(({ path }) => isWithin(directory, path));
    return volume === undefined ? [] : `${volume.number}${volume.inner ?? ''}${below(directory, volume.path)}/`;
  });
}
