// The directory of a member's own programs.
import { existsSync } from 'node:fs';

export const USUAL_TREE = '/usr/lib/plumpos';
/** For a head whose /usr is read-only. The path has the same length, so that `join` can change it inside programs. */
export const WRITABLE_TREE = '/var/opt/plumpos';

/** Both exist if a later system image has brought the usual one. */
export const PROGRAM_TREE =
  existsSync(`${WRITABLE_TREE}/agent.cjs`) && process.argv[1]?.startsWith(USUAL_TREE) !== true
    ? WRITABLE_TREE
    : USUAL_TREE;
