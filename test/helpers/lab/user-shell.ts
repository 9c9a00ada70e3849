// Runs the shell scripts of a lab test as a user of the head.
import type { Ended, LabUnderTest } from './lab.ts';

const SLURM_PATH = 'PATH=/usr/lib/plumpos/slurm:$PATH';

export interface UserShell {
  /** Returns the trimmed stdout. @throws if the script fails */
  (script: string): Promise<string>;
  /** Returns how the script ended. */
  try(script: string): Promise<Ended>;
  /** Repeats a script until it prints the text. @throws on timeout */
  until(script: string, text: string): Promise<string>;
}

/** @param directory is created if it is missing; a relative one is in the user's home directory */
export function userShell(lab: LabUnderTest, directory: string, user = 'alice'): UserShell {
  const attempt = (script: string) =>
    lab.as('head', user, `mkdir -p ${directory} && cd ${directory} || exit; ${SLURM_PATH}\n${script}`);
  const run = async (script: string) => {
    const { status, stdout, stderr } = await attempt(script);
    if (status !== 0) throw new Error(`${script}\nended with ${status}: ${stderr}${stdout}`);
    return stdout.trim();
  };
  const until = (script: string, text: string) =>
    lab.until(
      async () => (await attempt(script)).stdout.trim(),
      (seen) => seen === text,
      lab.isNative ? 90 : 600,
    );
  return Object.assign(run, { try: attempt, until });
}

/** A command that writes an executable file. */
export function scriptFile(name: string, text: string): string {
  return `cat >${name} <<'END_OF_FILE'\n${text}\nEND_OF_FILE\nchmod +x ${name}\n`;
}

/** Runs the following command in its own process group, as an interactive shell does. Its PID is in NAME.pid. */
export const inOwnGroup = (name) => `python3 -c 'import os, signal, sys
os.setpgid(0, 0); signal.signal(2, signal.SIG_DFL); print(os.getpid(), file=open("${name}.pid", "w"), flush=True)
os.execvp(sys.argv[1], sys.argv[1:])'`;
