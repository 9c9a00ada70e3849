// The agent's log, which is written to stderr.
import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import type { Clock } from '../common/base/clock.ts';
import { type Log, makeLog } from '../common/base/log.ts';

const STDERR = 2;

/** Creates the log. It is formatted for people if stderr is a terminal. */
export function agentLog(clock: Clock, debug: boolean): Log {
  return makeLog({
    write: writeLine,
    wall: () => clock.wall(),
    level: debug ? 'debug' : 'info',
    readable: isatty(STDERR),
  });
}

/** Bypasses process.stderr, which stops writing for good after its file system has been full once. */
function writeLine(line: string): void {
  try {
    writeSync(STDERR, `${line}\n`);
  } catch {
    // There is nowhere to report this error.
  }
}
