// The temporary files that hold the input and output of a batch's jobs.
import { randomUUID } from 'node:crypto';
import { closeSync, existsSync, fstatSync, ftruncateSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { getSystemErrorMessage } from 'node:util';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';

export const CHUNK_BYTES = 2 ** 16;
export const NEWLINE = 0x0a;

/** A temporary file. Unless it is given a name, nothing is left behind however the batch ends. */
export class Spool implements Disposable {
  /** Replaces TMPDIR. */
  static directory: string | undefined;
  readonly fd: number;

  /**
   * @param name replaces an earlier file. The file is in append mode, so the deputy writes it, and not the job's host.
   * @throws PlumpError PLUMP_DISK
   */
  constructor(name?: string) {
    const file = name ?? path.join(Spool.directory ?? os.tmpdir(), `plumpos-batch-${randomUUID()}`);
    try {
      if (name !== undefined && existsSync(name)) unlinkSync(name);
      this.fd = openSync(file, name === undefined ? 'wx+' : 'ax+', 0o600);
      if (name === undefined) unlinkSync(file);
    } catch (cause) {
      throw diskError('create', cause);
    }
  }

  get size(): number {
    return fstatSync(this.fd).size;
  }

  /** Leaves the descriptor's offset alone. @throws PlumpError PLUMP_DISK */
  write(bytes: Uint8Array, position: number): void {
    try {
      for (let at = 0; at < bytes.length; ) at += writeSync(this.fd, bytes, at, bytes.length - at, position + at);
    } catch (cause) {
      throw diskError('write', cause);
    }
  }

  /** Yields a range in pieces. Each is valid only until the next is read. */
  *read(start = 0, end = this.size, pieceBytes = CHUNK_BYTES): Generator<Buffer> {
    const buffer = Buffer.allocUnsafe(Math.max(0, Math.min(pieceBytes, end - start)));
    for (let at = start, length = 1; at < end && length > 0; at += length) {
      length = readSync(this.fd, buffer, 0, Math.min(buffer.length, end - at), at);
      if (length > 0) yield buffer.subarray(0, length);
    }
  }

  truncate(size: number): void {
    ftruncateSync(this.fd, size);
  }

  [Symbol.dispose](): void {
    closeSync(this.fd);
  }
}

function diskError(operation: string, cause: unknown): PlumpError {
  const message = `cannot ${operation} a temporary file in ${Spool.directory ?? os.tmpdir()}: ${messageOf(cause)}`;
  const hint =
    (cause as NodeJS.ErrnoException).code === 'EMFILE'
      ? "use a lower -j, or raise the limit with 'ulimit -n'"
      : 'set TMPDIR to a writable directory with free space';
  return new PlumpError('PLUMP_DISK', message, { hint, cause });
}

/** The error for a write to a spool that another process has failed with this errno. */
export function spoolWriteError(errno: number): PlumpError {
  return diskError('write', new Error(getSystemErrorMessage(-errno)));
}
