// Creates the lab directory and guarantees that it is removed, even after a crash.

import { spawn } from 'node:child_process';
import { chmod, lstat, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** This file marks a directory as ours, so that one left by a crash can be replaced. */
const MARKER_FILE = '.plumpos-lab';

/**
 * Creates a directory with mode 0700 that is removed on disposal or when this process dies in any way. For that, a
 * shell waits for end of file on a pipe, which the kernel closes when this process exits.
 * @throws PlumpError PLUMP_LAB if the path belongs to another user or holds other files.
 */
export async function privateDirectory(directory: string): Promise<AsyncDisposable> {
  await refuseForeign(directory);
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { mode: 0o700 });
  await chmod(directory, 0o700);
  await writeFile(path.join(directory, MARKER_FILE), '');
  const script = 'read -r _; exec rm -rf -- "$1"';
  const cleaner = spawn('sh', ['-c', script, 'sh', directory], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  cleaner.unref();
  (cleaner.stdin as unknown as { unref(): void }).unref();
  return {
    async [Symbol.asyncDispose]() {
      const ended = new Promise((resolve) => cleaner.once('exit', resolve));
      cleaner.stdin.end();
      if (cleaner.exitCode === null) await ended;
      await rm(directory, { recursive: true, force: true });
    },
  };
}

async function refuseForeign(directory: string): Promise<void> {
  const stats = await lstat(directory).catch(() => undefined);
  if (stats === undefined) return;
  const hint = 'choose another directory: PLUMPOS_LAB=DIR';
  if (!stats.isDirectory() || stats.uid !== process.getuid?.())
    throw new PlumpError('PLUMP_LAB', `${directory} is not a directory that you own`, { hint });
  const names = await readdir(directory);
  if (names.length > 0 && !names.includes(MARKER_FILE))
    throw new PlumpError('PLUMP_LAB', `${directory} is neither empty nor a lab directory`, { hint });
}
