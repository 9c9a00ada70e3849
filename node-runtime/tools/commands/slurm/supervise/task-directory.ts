// Creates and removes the private directory of a Slurm job, and gives the job the variables that lead to it.
import { spawn } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { isWithin } from '../../../../common/base/is-within.ts';
import { C_CONSTANTS } from '../../../../common/model/c-constants.ts';
import type { Variables } from '../../sweeps/surroundings.ts';
import { directoryPrefix, userSpool, writeDescription } from '../job-directory.ts';
import type { Task } from '../tasks.ts';

/** A job may leave many files, read-only directories and links, so programs that handle those do this beside us. */
const REMOVE = 'rm -rf -- "$0" || { chmod -R u+rwX -- "$0"; rm -rf -- "$0"; }';

export class TaskDirectory implements Disposable {
  readonly path: string;
  readonly #temporary: string;

  constructor(task: Task) {
    this.path = mkdtempSync(directoryPrefix(task.id));
    this.#temporary = path.join(this.path, 'tmp');
    mkdirSync(this.#temporary);
    // The job's umask applies here.
    for (const directory of [this.path, this.#temporary]) chmodSync(directory, 0o700);
    writeDescription(this.path, task);
  }

  /** As in Slurm, the user's TMPDIR is created if it is missing. One of the job that submitted this one will be gone. */
  variables({ TMPDIR }: Variables): Variables {
    const temporary = TMPDIR !== undefined && isWithin(TMPDIR, userSpool()) ? this.#temporary : TMPDIR || '/tmp';
    try {
      if (path.isAbsolute(temporary)) mkdirSync(temporary, { recursive: true, mode: 0o700 });
    } catch {
      // The programs that use it will name the cause.
    }
    return { [C_CONSTANTS.SLURM_DIRECTORY_VARIABLE]: this.path, SLURM_TMPDIR: this.#temporary, TMPDIR: temporary };
  }

  [Symbol.dispose](): void {
    removeDirectory(this.path);
  }
}

/** Removes the scripts and directories of the jobs that were running when the previous supervisor ended. */
export function emptySpool(): void {
  for (const entry of readdirSync(userSpool(), { withFileTypes: true })) {
    const file = path.join(userSpool(), entry.name);
    if (entry.isDirectory()) removeDirectory(file);
    else rmSync(file, { force: true });
  }
}

function removeDirectory(directory: string): void {
  try {
    rmdirSync(path.join(directory, 'tmp'));
    for (const name of ['job.json', 'steps', 'signals', 'refused', 'requeue'])
      rmSync(path.join(directory, name), { force: true });
    rmdirSync(directory);
  } catch {
    spawn('/bin/sh', ['-c', REMOVE, directory], { stdio: 'ignore' }).on('error', () => {});
  }
}
