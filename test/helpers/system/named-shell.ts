// Starts a shell that looks like another program in /proc.
import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Resolves when the shell has taken the name. By default it then runs until it reads a line or its stdin ends. */
export async function namedShell(name: string, args: readonly string[], script = 'read x') {
  const shell = spawn('sh', ['-c', `printf %s "$0" >/proc/$$/comm; echo up; ${script}`, name, ...args]);
  await once(shell.stdout, 'data');
  return shell;
}
