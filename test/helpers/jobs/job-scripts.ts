// Loads the scripts in test/fixtures/jobs.

import { readFileSync } from 'node:fs';
import path from 'node:path';

const fixtures = path.resolve(import.meta.dirname, '../../fixtures/jobs');

/** Returns the path of a fixture. */
export function jobFile(name: string): string {
  return path.join(fixtures, name);
}

/** Returns the text of a fixture. */
export function script(name: string): string {
  return readFileSync(jobFile(name), 'utf8');
}

/** Returns a shell command that runs a fixture with python3 and these arguments. */
export function inPython(name: string, ...args: number[]): string {
  return `python3 - ${args.join(' ')} <<'END'\n${script(name)}END`;
}
