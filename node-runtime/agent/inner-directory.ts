// Prepares the directory in which the processes of jobs at home find the agent and the relay.
import { existsSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { PATHS } from '../common/model/paths.ts';

/** Returns false on a member that has no such directory. */
export function prepareInnerDirectory(): boolean {
  if (!existsSync(PATHS.spool)) return false;
  mkdirSync(PATHS.inner, { recursive: true, mode: 0o755 });
  // The manual names the sockets in the parent directory.
  for (const name of ['agent.sock', 'run.sock', 'relay.sock']) {
    rmSync(path.join(PATHS.spool, name), { force: true });
    symlinkSync(path.join(path.basename(PATHS.inner), name), path.join(PATHS.spool, name));
  }
  return true;
}
