// Reads a signal from a command line.
import os from 'node:os';

/** Takes a number or a name, with or without SIG. Returns undefined if it is no signal. */
export function signalNumber(word: string): number | undefined {
  const name = word.toUpperCase().replace(/^(?:SIG)?/, 'SIG');
  const known = (os.constants.signals as Readonly<Record<string, number>>)[name];
  const number = known ?? (/^\d{1,2}$/.test(word) ? Number(word) : 0);
  return number >= 1 && number <= 64 ? number : undefined;
}
