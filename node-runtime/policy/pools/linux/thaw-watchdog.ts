// A process that thaws the frozen guests and ends their throttling if the agent dies, in case no other agent follows.
import { spawn } from 'node:child_process';
import { FROZEN_LINK } from '../../../jobs/host/resources/restraint.ts';
import { PATHS } from '../../../common/model/paths.ts';

/** `read` fails when the agent's end of the pipe closes without a line. */
const SCRIPT = `read -r _ && exit
[ -e "$2/memory.high" ] && echo max >"$2/memory.high"
for link in "$1"/*/${FROZEN_LINK}; do [ -e "$link" ] && echo 0 >"$link/cgroup.freeze" && rm "$link"; done`;

/** Starts the watchdog for the guests in this directory. Disposing the result ends it without any effect. */
export function startThawWatchdog(guestsDirectory: string, onError: (error: Error) => void): Disposable {
  const child = spawn('/bin/sh', ['-c', SCRIPT, 'plumpos-thaw', guestsDirectory, PATHS.jobCgroups], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  child.on('error', onError);
  child.stdin.on('error', onError);
  return { [Symbol.dispose]: () => void child.stdin.end('\n') };
}
