// Splits a stream into blocks of whole lines for --pipe. The blocks are in temporary files, so their size costs no memory.
import type { Readable } from 'node:stream';
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import type { JobData, JobSource } from './job-source.ts';
import { NEWLINE, Spool } from '../spool.ts';

export interface BlockOptions {
  /** A block is at most this large, unless it is a single line. */
  readonly bytes: number;
  /** The number of lines in a block, from -N. It overrides `bytes`. */
  readonly lines: number | undefined;
  /** Whether the first line is repeated at the start of each block, where it does not count. */
  readonly header: boolean;
}

export class PipeBlocks implements JobSource {
  count: number | undefined;
  readonly #input: Readable;
  readonly #options: BlockOptions;
  #header: Spool | undefined;
  #block: Spool | undefined;
  /** Offsets in the block: the end of the header, of the last whole line, and of all data. */
  #start = 0;
  #lineEnd = 0;
  #end = 0;
  #lines = 0;
  #closed = false;

  constructor(input: Readable, options: BlockOptions) {
    this.#input = input;
    this.#options = options;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<JobData> {
    let count = 0;
    try {
      for await (const chunk of this.#input as AsyncIterable<Buffer>)
        for (const block of this.#add(chunk)) {
          count++;
          yield { rows: [], block };
        }
      const hasRest = this.#end > this.#start && (!this.#options.header || this.#header !== undefined);
      this.count = count + Number(hasRest);
      if (hasRest) yield { rows: [], block: this.#cut(this.#end) };
    } catch (cause) {
      if (cause instanceof PlumpError) throw cause;
      if (!this.#closed) throw new PlumpError('PLUMP_INPUT', `cannot read stdin: ${messageOf(cause)}`, { cause });
    } finally {
      this.#block?.[Symbol.dispose]();
      this.#header?.[Symbol.dispose]();
    }
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#input.destroy();
  }

  *#add(chunk: Buffer): Generator<Spool> {
    for (let rest = chunk; rest.length > 0; ) {
      const isHeader = this.#options.header && this.#header === undefined;
      const lines = isHeader ? 1 : this.#options.lines;
      const room = () => this.#start + this.#options.bytes - this.#end;
      // A block that is full without a whole line grows to the end of that line.
      const length = lines === undefined && room() > 0 ? room() : this.#takeLines(rest, lines ?? 1);
      this.#append(rest.subarray(0, length));
      rest = rest.subarray(length);
      if (lines === undefined ? room() > 0 || this.#lineEnd === this.#start : this.#lines < lines) continue;
      if (isHeader) this.#keepHeader();
      else yield this.#cut(this.#lineEnd);
    }
  }

  /** Counts lines until the block has `wanted`, and returns the number of bytes that belong to it. */
  #takeLines(bytes: Buffer, wanted: number): number {
    let at = 0;
    for (; this.#lines < wanted; this.#lines++) {
      at = bytes.indexOf(NEWLINE, at) + 1;
      if (at === 0) return bytes.length;
    }
    return at;
  }

  #append(bytes: Buffer): void {
    if (this.#block === undefined) {
      this.#block = new Spool();
      for (const piece of this.#header?.read() ?? []) this.#block.write(piece, this.#block.size);
    }
    this.#block.write(bytes, this.#end);
    const newline = bytes.lastIndexOf(NEWLINE);
    if (newline >= 0) this.#lineEnd = this.#end + newline + 1;
    this.#end += bytes.length;
  }

  #keepHeader(): void {
    this.#start = this.#end;
    this.#header = this.#cut(this.#end);
  }

  /** Returns the block up to an offset, and moves the rest to the next block. */
  #cut(offset: number): Spool {
    const [block, end] = [this.#block as Spool, this.#end];
    this.#block = undefined;
    this.#lineEnd = this.#end = this.#start;
    this.#lines = 0;
    for (const piece of block.read(offset, end)) this.#append(piece);
    block.truncate(offset);
    return block;
  }
}
