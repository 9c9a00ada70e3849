// Copies files to and from lab machines by piping them through a shell script on the machine.

import { createReadStream, createWriteStream } from 'node:fs';
import { chmod, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Session } from '../session.ts';

/** Starts a program in a machine of the lab. */
export type StartProgram = (argv: readonly string[], onStderr: (chunk: Buffer) => void) => Promise<Session>;

/** Arguments: target, file name, mode. Writes a temporary file and renames it, so that no partial file is left. */
const PUT = `set -e
to=$1; [ ! -d "$to" ] || to=$to/$2
part=$to.part$$; trap 'rm -f "$part"' EXIT
cat >"$part"; chmod "$3" "$part"; mv -f "$part" "$to"`;
/** Prints the mode on the first line, then the file's contents. */
const GET = `set -e
[ ! -d "$1" ] || { echo "$1 is a directory" >&2; exit 1; }
exec <"$1"; stat -c %a "$1"; cat`;

/**
 * Copies a local file to a lab machine and preserves its mode.
 * @returns the size in bytes.
 * @throws PlumpError PLUMP_LAB, PLUMP_INPUT
 */
export async function copyTo(start: StartProgram, local: string, remote: string): Promise<number> {
  const stats = await stat(local).catch((cause: Error) => {
    throw new PlumpError('PLUMP_INPUT', `${local} cannot be read: ${cause.message}`, { cause });
  });
  if (stats.isDirectory()) throw new PlumpError('PLUMP_INPUT', `${local} is a directory; only files can be copied`);
  const mode = (stats.mode & 0o7777).toString(8);
  let bytes = 0;
  await runTransfer(start, ['sh', '-c', PUT, 'sh', remote, path.basename(local), mode], async (session) => {
    session.resume();
    const file = createReadStream(local);
    await pipeline(file, session);
    bytes = file.bytesRead;
  });
  return bytes;
}

/**
 * Copies a file from a lab machine and preserves its mode.
 * @returns the size in bytes.
 * @throws PlumpError PLUMP_LAB
 */
export async function copyFrom(start: StartProgram, remote: string, local: string): Promise<number> {
  const isDirectory = (await stat(local).catch(() => undefined))?.isDirectory() ?? false;
  const target = isDirectory ? path.join(local, path.basename(remote)) : local;
  const part = `${target}.part${process.pid}`;
  try {
    let mode = '';
    let bytes = 0;
    await runTransfer(start, ['sh', '-c', GET, 'sh', remote], async (session) => {
      session.end();
      const file = createWriteStream(part, { mode: 0o600 });
      await pipeline(
        session,
        async function* (chunks: AsyncIterable<Buffer>) {
          for await (const chunk of chunks) {
            const end = mode.endsWith('\n') ? 0 : chunk.indexOf(10) + 1;
            mode += chunk.subarray(0, end).toString();
            yield chunk.subarray(end);
          }
        },
        file,
      );
      bytes = file.bytesWritten;
    });
    await chmod(part, Number.parseInt(mode, 8));
    await rename(part, target);
    return bytes;
  } finally {
    await rm(part, { force: true });
  }
}

async function runTransfer(
  start: StartProgram,
  argv: readonly string[],
  transfer: (session: Session) => Promise<void>,
): Promise<void> {
  const stderr: Buffer[] = [];
  const session = await start(argv, (chunk) => void stderr.push(chunk));
  const transferred = transfer(session);
  transferred.catch(() => {});
  const status = await session.exited;
  if (status !== 0)
    throw new PlumpError(
      'PLUMP_LAB',
      Buffer.concat(stderr).toString().trim() || `copy failed with exit status ${status}`,
    );
  await transferred;
}
