// Reads one answer from standard input.
import { once } from 'node:events';

/** Returns the first line without surrounding spaces, or an empty string at the end of the input. */
export async function readLine(signal: AbortSignal): Promise<string> {
  const { createInterface } = await import('node:readline');
  const lines = createInterface({ input: process.stdin, terminal: false });
  try {
    const line = await Promise.race([once(lines, 'line', { signal }), once(lines, 'close')]);
    return typeof line[0] === 'string' ? line[0].trim() : '';
  } finally {
    // An open interface would keep the process alive.
    lines.close();
  }
}
