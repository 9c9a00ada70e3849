// Keeps each job's output in a temporary file, and prints it whole while the progress bar is hidden.
import { randomUUID } from 'node:crypto';
import { closeSync, fstatSync, openSync, readSync, unlinkSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import type { Writable } from 'node:stream';
import { messageOf, PlumpError } from '../../base/errors.ts';

const CHUNK_BYTES = 2 ** 16;
const REDRAW_MS = 500;
const ERASE_LINE = '\r\x1b[K';
const NEWLINE = 0x0a;

/** A temporary file without a name, so that nothing is left behind however the batch ends. */
export class Spool implements Disposable {
  readonly fd: number;

  /** @throws PlumpError PLUMP_DISK */
  constructor() {
    const file = path.join(os.tmpdir(), `plumpos-batch-${randomUUID()}`);
    try {
      this.fd = openSync(file, 'wx+', 0o600);
      unlinkSync(file);
    } catch (cause) {
      const message = `cannot create a file for a job's output in ${os.tmpdir()}: ${messageOf(cause)}`;
      throw new PlumpError('PLUMP_DISK', message, { hint: 'set TMPDIR to a writable directory', cause });
    }
  }

  get size(): number {
    return fstatSync(this.fd).size;
  }

  [Symbol.dispose](): void {
    closeSync(this.fd);
  }
}

type Stream = Writable & { readonly isTTY?: boolean; readonly columns?: number };

/** The batch's own stdout and stderr. Calls of {@link print} must not overlap. */
export class Output implements Disposable {
  readonly #stdout: Stream;
  readonly #stderr: Stream;
  readonly #timer: NodeJS.Timeout | undefined;
  readonly #chunk = Buffer.alloc(CHUNK_BYTES);
  #drawn = false;
  #printing = false;
  /** The terminal's cursor is behind a job's unfinished line, which the bar must not overwrite. */
  #midLine = false;

  /** @param bar returns the text of the progress bar; undefined shows none */
  constructor(stdout: Stream, stderr: Stream, bar: (() => string) | undefined) {
    this.#stdout = stdout;
    this.#stderr = stderr;
    this.#timer = bar && setInterval(() => this.#draw(bar()), REDRAW_MS);
  }

  /** @throws PlumpError PLUMP_DISK if the output cannot be written */
  async print(out: Spool, err: Spool): Promise<void> {
    this.#printing = true;
    try {
      await this.#copy(out, this.#stdout);
      await this.#copy(err, this.#stderr);
    } catch (cause) {
      throw new PlumpError('PLUMP_DISK', `cannot write the output of a job: ${messageOf(cause)}`, { cause });
    } finally {
      this.#printing = false;
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#erase();
  }

  async #copy({ fd }: Spool, to: Stream): Promise<void> {
    for (let at = 0, length = 0; (length = readSync(fd, this.#chunk, 0, CHUNK_BYTES, at)) > 0; at += length) {
      this.#erase();
      const bytes = this.#chunk.subarray(0, length);
      if (to.isTTY === true) this.#midLine = bytes.at(-1) !== NEWLINE;
      await new Promise<void>((resolve, reject) => to.write(bytes, (error) => (error ? reject(error) : resolve())));
    }
  }

  #draw(text: string): void {
    if (this.#printing) return;
    const width = (this.#stderr.columns || 80) - 1;
    this.#stderr.write(`${this.#midLine ? '\n' : ''}${ERASE_LINE}${text.slice(0, width)}`);
    this.#midLine = false;
    this.#drawn = true;
  }

  #erase(): void {
    if (this.#drawn) this.#stderr.write(ERASE_LINE);
    this.#drawn = false;
  }
}
