// Reads a passphrase from standard input, without showing it at a terminal.
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Io } from '#runtime/common/cli/verb.ts';

/** Returns the first line with its spaces. @throws PlumpError PLUMP_INPUT if there is none */
export async function askPassphrase(question: string, io: Io): Promise<string> {
  const terminal = process.stdin.isTTY === true;
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output, terminal });
  // The echo is off from here on.
  if (terminal) io.err(question);
  const stopped = async () => {
    await once(lines, 'SIGINT');
    throw new PlumpError('PLUMP_STOPPED', 'stopped');
  };
  try {
    const [line] = await Promise.race([once(lines, 'line', { signal: io.signal }), once(lines, 'close'), stopped()]);
    if (typeof line === 'string') return line.replace(/^\ufeff/, '');
    throw new PlumpError('PLUMP_INPUT', 'no passphrase was given', {
      hint: 'type it at a terminal, or give it as the first line of standard input',
    });
  } finally {
    lines.close();
  }
}
