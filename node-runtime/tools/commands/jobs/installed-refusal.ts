// Says why a directory cannot be declared as installed software.
import { existsSync, realpathSync } from 'node:fs';
import { isWithin } from '../../../common/base/is-within.ts';

const TEMPORARY_DIRECTORIES = ['/tmp', '/var/tmp'];

/** Jobs pass results to each other in these places, so every open there must see the latest change. */
export function installedRefusal(directory: string, home: string | undefined): string | undefined {
  const holds = (inner: string | undefined) =>
    inner !== undefined && existsSync(inner) && isWithin(realpathSync(inner), directory);
  if (holds(home)) return 'your home directory';
  return TEMPORARY_DIRECTORIES.find(holds);
}
