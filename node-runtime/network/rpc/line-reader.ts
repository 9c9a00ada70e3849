// Splits the bytes of a connection into lines.

const NEWLINE = 10;

/** Buffers an incomplete line until its end arrives. The caller bounds {@link buffered}. */
export class LineReader {
  #pieces: Buffer[] = [];
  #buffered = 0;

  /** The size of the incomplete line in bytes. */
  get buffered(): number {
    return this.#buffered;
  }

  /** Returns the lines that this chunk completes, without their newlines. */
  push(chunk: Buffer): string[] {
    const lines: string[] = [];
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      if (this.#buffered === 0) lines.push(chunk.toString('utf8', start, end));
      else lines.push(Buffer.concat([...this.#pieces, chunk.subarray(start, end)]).toString('utf8'));
      this.#pieces = [];
      this.#buffered = 0;
      start = end + 1;
    }
    if (start < chunk.length) {
      this.#pieces.push(chunk.subarray(start));
      this.#buffered += chunk.length - start;
    }
    return lines;
  }
}
