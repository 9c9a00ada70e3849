// Creates the lab directory and guarantees that it is removed, even after a crash.

import { spawn } from 'node:child_process';
import { chmod, lstat, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/base/errors.ts';

/** This file marks a directory as ours, so that one left by a crash can be replaced. */
const MARK = '.plumpos-lab';

/**
 * Creates a directory with mode 0700 that is removed on disposal or when this process dies in any way. For that, a
 * shell waits for end of file on a pipe, which the kernel closes when this process exits.
 * @throws PlumpError PLUMP_LAB if the path belongs to another user or holds other files.
 */
export async function privateFolder(folder: string): Promise<AsyncDisposable> {
  await refuseStrange(folder);
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { mode: 0o700 });
  await chmod(folder, 0o700);
  await writeFile(path.join(folder, MARK), '');
  const script = 'read -r _; exec rm -rf -- "$1"';
  const keeper = spawn('sh', ['-c', script, 'sh', folder], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  keeper.unref();
  (keeper.stdin as unknown as { unref(): void }).unref();
  return {
    async [Symbol.asyncDispose]() {
      const ended = new Promise((resolve) => keeper.once('exit', resolve));
      keeper.stdin.end();
      if (keeper.exitCode === null) await ended;
      await rm(folder, { recursive: true, force: true });
    },
  };
}

async function refuseStrange(folder: string): Promise<void> {
  const there = await lstat(folder).catch(() => undefined);
  if (there === undefined) return;
  const hint = 'choose another directory: PLUMPOS_LAB=DIR';
  if (!there.isDirectory() || there.uid !== process.getuid?.())
    throw new PlumpError('PLUMP_LAB', `${folder} is not a directory that you own`, { hint });
  const names = await readdir(folder);
  if (names.length > 0 && !names.includes(MARK))
    throw new PlumpError('PLUMP_LAB', `${folder} is neither empty nor a lab directory`, { hint });
}
