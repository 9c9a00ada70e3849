// The directory of a member's own programs.
import { existsSync } from 'node:fs';

export const USUAL_TREE = '/usr/lib/plumpos';
/** For a head whose /usr is read-only. The path has the same length, so that `join` can change it inside programs. */
export const WRITABLE_TREE = '/var/opt/plumpos';

export const PROGRAM_TREE = !existsSync(USUAL_TREE) && existsSync(WRITABLE_TREE) ? WRITABLE_TREE : USUAL_TREE;
