// The job log of a batch: one line for each finished job, in the columns of GNU parallel. docs/reference/job-log.md has
// the format.
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import path from 'node:path';
import { textOf } from '../../../common/base/byte-text.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { LoggedCommands } from './log/logged-commands.ts';

/** How a job ended. `signal` is 0 unless a signal killed it, and `status` is 0 in that case. */
export interface JobExit {
  readonly status: number;
  readonly signal: number;
}

export interface HostedExit extends JobExit {
  /** `-` if the job never had a host, or if that is not known. */
  readonly host: string;
}

export interface LogEntry extends HostedExit {
  readonly seq: number;
  /** Its place in the lists, if that differs from its number. It is not written. */
  readonly position?: number;
  /** Wall-clock milliseconds. */
  readonly startedAt: number;
  readonly endedAt: number;
  /** The size of its block, with --pipe. */
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** A byte string. */
  readonly command: string;
}

/** The status of `plumpos run` for a job that was lost or could not be started. */
export const PLUMPOS_FAILED = 125;

const COLUMNS = 'Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand';
const HEADER = `${COLUMNS} (v1)`;
const ENTRY = /^([1-9]\d{0,8})\t([^\t]*)(?:\t[^\t]*){2}\t([^\t]*)\t[^\t]*\t(-?\d{1,3})\t(\d{1,2})\t(.*?)\r?$/s;
/** A longer group of lines takes several writes, so that a reader knows how far back a power cut can reach. */
const MAX_WRITE_BYTES = 2 ** 16;

/** Starts the shell comment that follows a command if only the tag tells the job from others. */
export const TAG_COMMENT = ' # tag:';

export function hasFailed({ status, signal }: JobExit): boolean {
  return status !== 0 || signal !== 0;
}

/**
 * Each write is flushed before the next begins, so a power cut can damage only the last one. Its lines are dropped from
 * the first damaged one on.
 */
export class JobLog implements AsyncDisposable {
  readonly commands = new LoggedCommands();
  readonly #handle: FileHandle;
  readonly #file: string;
  /** By job number: its signal times 2^8, plus its status. */
  readonly #earlier: number[] = [];
  /** By job number: the size of its block, if it had one. */
  readonly #inputBytes: number[] = [];
  /** The jobs that have failed in a line at or after `#ownFrom`. */
  readonly #ownFailures = new Set<number>();
  /** By job number, for the jobs that have failed. */
  readonly #failedHosts = new Map<number, string>();
  readonly #ownFrom: number;
  readonly #numberedFrom: number;
  #size = 0;
  #hasTags: boolean | undefined;

  private constructor(handle: FileHandle, file: string, ownFrom: number, numberedFrom: number) {
    this.#numberedFrom = numberedFrom;
    this.#ownFrom = ownFrom;
    this.#handle = handle;
    this.#file = file;
  }

  /**
   * Opens the log. `keep` continues it, `replace` starts it afresh, and `read` changes nothing.
   * @param ownFrom the offset from which an interrupted run of the same detached sweep has written the lines
   * @param numberedFrom the same, including the runs before a retry
   * @throws PlumpError PLUMP_INPUT if the file exists and is not a job log; PLUMP_DISK if it cannot be written
   */
  static async open(
    file: string,
    mode: 'keep' | 'replace' | 'read',
    ownFrom = Infinity,
    numberedFrom = ownFrom,
  ): Promise<JobLog> {
    const flags = mode === 'read' ? constants.O_RDONLY : constants.O_RDWR | constants.O_CREAT;
    const handle = await open(file, flags, 0o666).catch((cause: unknown) => Promise.reject(diskError(file, cause)));
    const log = new JobLog(handle, file, ownFrom, numberedFrom);
    try {
      if (!(await handle.stat()).isFile())
        throw new PlumpError('PLUMP_INPUT', `the job log ${file} is not a regular file`);
      await log.#read(mode !== 'replace');
      if (mode !== 'read') await log.#prepare();
      return log;
    } catch (error) {
      await handle.close();
      throw error instanceof PlumpError ? error : diskError(file, error);
    }
  }

  /**
   * Returns how the job ended in an earlier run, or undefined if it is not in the log.
   * @throws PlumpError PLUMP_INPUT if that job had another command or block, as in the log of another batch
   */
  earlier(seq: number, command: string, inputBytes = 0): JobExit | undefined {
    const packed = this.#earlier[seq];
    if (packed === undefined) return undefined;
    if (inputBytes > 0 && (this.#inputBytes[seq] ?? inputBytes) !== inputBytes)
      throw new PlumpError('PLUMP_INPUT', `job ${seq} in ${this.#file} had a block of another size`, {
        hint: 'resume with the same input and the same --block, or use another job log',
      });
    if (this.commands.is(seq, oneLine(command))) return { signal: packed >> 8, status: packed & 0xff };
    throw new PlumpError('PLUMP_INPUT', `job ${seq} in ${this.#file} is not '${textOf(oneLine(command))}'`, {
      hint: 'resume with the same command, or use another job log',
    });
  }

  /** The member on which the job has failed in an earlier run, or `-`. */
  hostOfFailure(seq: number): string {
    return this.#failedHosts.get(seq) ?? '-';
  }

  /** Whether the job has failed in this sweep itself, so that `--resume-failed` does not apply to it. */
  isOwnFailure(seq: number): boolean {
    return this.#ownFailures.has(seq);
  }

  /** False if the log was begun without the comments of tags, so that its jobs can be found only by their commands. */
  get takesTags(): boolean {
    return this.#hasTags ?? true;
  }

  /** The bytes of all whole lines. */
  get size(): number {
    return this.#size;
  }

  /** Calls must not overlap, and a failed one may be repeated. @throws PlumpError PLUMP_DISK */
  async append(...entries: readonly LogEntry[]): Promise<void> {
    await this.#write(entries.map(lineOf)).catch((cause: unknown) => Promise.reject(diskError(this.#file, cause)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#handle.close();
  }

  /** Checks the header, and with `entries` reads all whole lines. */
  async #read(entries: boolean): Promise<void> {
    let [rest, number] = ['', 0];
    const chunk = Buffer.alloc(2 ** 16);
    const lastWriteFrom = (await this.#handle.stat()).size - MAX_WRITE_BYTES;
    for (let at = 0; ; ) {
      const { bytesRead } = await this.#handle.read(chunk, 0, chunk.length, at);
      if (bytesRead === 0) break;
      at += bytesRead;
      const lines = (rest + chunk.toString('latin1', 0, bytesRead)).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        if (++number === 1) this.#checkHeader(line);
        // After a power cut, a block that did not reach the disk reads as NUL bytes, even if a later one did.
        else if (line.includes('\0') && this.#size + line.length >= lastWriteFrom) return;
        else this.#readEntry(line, number);
        if (!entries) return;
      }
    }
    // A header that a power cut left incomplete counts as an empty log.
    if (number === 0 && !HEADER.startsWith(rest.replace(/\0+$/, ''))) throw this.#notALog();
  }

  #checkHeader(line: string): void {
    const version = new RegExp(`^(?:\xef\xbb\xbf)?${COLUMNS}(?: \\(v(\\d+)\\))?\r?$`).exec(line);
    if (version === null) throw this.#notALog();
    if ((version[1] ?? '1') !== '1')
      throw new PlumpError(
        'PLUMP_INPUT',
        `the job log ${this.#file} has version ${version[1]}, which needs a newer PlumpOS`,
      );
    this.#size = line.length + 1;
  }

  #readEntry(line: string, number: number): void {
    const isOwn = this.#size >= this.#ownFrom;
    const mayMove = this.#size < this.#numberedFrom;
    this.#size += line.length + 1;
    if (line.trim() === '') return;
    const [, seq, host = '-', inputBytes, status, signal, command = ''] = ENTRY.exec(line) ?? [];
    if (seq === undefined)
      throw new PlumpError('PLUMP_INPUT', `${this.#file}:${number}: this is not a line of a job log`);
    if (hasFailed({ status: Number(status), signal: Number(signal) })) {
      this.#failedHosts.set(Number(seq), textOf(host));
      if (isOwn) this.#ownFailures.add(Number(seq));
    }
    if (Number(inputBytes) > 0) this.#inputBytes[Number(seq)] = Number(inputBytes);
    this.#earlier[Number(seq)] = (Number(signal) << 8) + (Number(status) & 0xff);
    this.#hasTags ??= command.includes(TAG_COMMENT);
    this.commands.add(Number(seq), command, mayMove);
  }

  /** Cuts off what is not kept, and writes the header of a new log. */
  async #prepare(): Promise<void> {
    if (this.#earlier.length === 0) this.#size = 0;
    await this.#handle.truncate(this.#size);
    if (this.#size > 0) return;
    await this.#write([HEADER]);
    await using directory = await open(path.dirname(this.#file), 'r');
    await directory.sync();
  }

  async #write(lines: readonly string[]): Promise<void> {
    const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(''), 'latin1');
    for (let done = 0; done < bytes.length; ) {
      const end = Math.min(done + MAX_WRITE_BYTES, bytes.length);
      while (done < end) done += (await this.#handle.write(bytes, done, end - done, this.#size + done)).bytesWritten;
      await this.#handle.datasync();
    }
    this.#size += bytes.length;
  }

  #notALog(): PlumpError {
    return new PlumpError('PLUMP_INPUT', `${this.#file} exists and is not a job log`, { hint: 'choose another file' });
  }
}

/** Returns a byte string without a line break. */
export function lineOf(entry: LogEntry): string {
  const { seq, host, startedAt, endedAt, inputBytes, outputBytes, status, signal, command } = entry;
  const times = [startedAt, Math.max(0, endedAt - startedAt)].map((ms) => (ms / 1000).toFixed(3));
  return [seq, host, ...times, inputBytes, outputBytes, status, signal, oneLine(command)].join('\t');
}

export function oneLine(command: string): string {
  return command.replaceAll('\n', '\\n').replaceAll('\r', '\\r').replaceAll('\t', '\\t');
}

export function diskError(file: string, cause: unknown): PlumpError {
  return new PlumpError('PLUMP_DISK', `cannot use the job log ${file}: ${messageOf(cause)}`, { cause });
}
