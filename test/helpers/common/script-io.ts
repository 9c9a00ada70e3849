// Connects a standalone script that is written as a command to this process's stdio.

import type { Io } from '#runtime/common/cli/verb.ts';

export function scriptIo(signal: AbortSignal): Io {
  return {
    out: (text) => void process.stdout.write(text),
    err: (line) => void process.stderr.write(`${line}\n`),
    env: process.env,
    cwd: process.cwd(),
    interactive: false,
    terminal: false,
    signal,
  };
}
