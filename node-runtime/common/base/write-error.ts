// Builds the error for a failed write.
import { messageOf, PlumpError } from './errors.ts';

/**
 * Returns PLUMP_DISK if space ran out, and PLUMP_SYSTEM otherwise. The message names the object and its directory,
 * because that of Node.js does not.
 */
export function writeError(what: string, directory: string, cause: unknown): PlumpError {
  if (['ENOSPC', 'EDQUOT'].includes((cause as NodeJS.ErrnoException).code ?? ''))
    return new PlumpError('PLUMP_DISK', `not enough space for ${what} in ${directory}`, {
      cause,
      hint: 'free some space there',
    });
  return new PlumpError('PLUMP_SYSTEM', `${what} in ${directory}: ${messageOf(cause)}`, { cause });
}
