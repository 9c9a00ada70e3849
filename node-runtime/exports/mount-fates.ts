// Tells what has become of the mounts that a job had when it started.
import { existsSync } from 'node:fs';
import { textOf } from '../base/byte-text.ts';
import { touchedMounts } from '../job/core/home-mounts.ts';
import type { MountFate, UnfollowedMount } from '../model/guest-ops.ts';
import type { HomeMount } from '../model/job-spec.ts';

export function fatesOf(served: readonly HomeMount[], others: readonly UnfollowedMount[]): (path: string) => MountFate {
  const paths = new Set(served.map(({ path }) => path));
  return (path) => {
    if (paths.has(path)) return 'served';
    // A file system that is not exported may hang, so its path must not be accessed.
    return touchedMounts(others, [path]).length > 0 || existsSync(textOf(path)) ? 'folder' : 'nothing';
  };
}
