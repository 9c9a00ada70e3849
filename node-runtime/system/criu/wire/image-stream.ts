// The stream format in which one member sends image files to another.
import { PlumpError } from '../../../common/base/errors.ts';
import { ChunkReader } from '../../../common/base/chunk-reader.ts';

/** A file, or part of a file, to send to another member. */
export interface StreamedFile {
  readonly name: string;
  readonly size: number;
  content(): AsyncIterable<Uint8Array>;
}

/** Receives the decoded files. */
export interface FileSink {
  /** Is called before the bytes of each file. @throws to reject the file */
  begin(name: string, size: number): Promise<void>;
  write(bytes: Buffer): Promise<void>;
}

type AnyIterable<T> = Iterable<T> | AsyncIterable<T>;

const MAX_NAME_LENGTH = 200;
/** A header holds the name length (u16le) and the size (u64le). A name length of 0 ends the stream. */
const HEADER_BYTES = 10;

/**
 * Encodes each file as header, name and content, and ends with an empty header. A file with the same name as the
 * previous one continues that file.
 */
export async function* encodeFiles(files: AnyIterable<StreamedFile>): AsyncGenerator<Uint8Array> {
  for await (const file of files) {
    yield entryHeader(file.name, file.size);
    let remaining = file.size;
    for await (const chunk of file.content()) {
      remaining -= chunk.length;
      if (remaining < 0) break;
      yield chunk;
    }
    if (remaining !== 0) throw new PlumpError('PLUMP_SYSTEM', `${file.name} changed while it was sent`);
  }
  yield entryHeader('', 0);
}

/**
 * Decodes a stream from {@link encodeFiles}. Memory use is bounded by the size of its chunks.
 * @throws PlumpError PLUMP_PROTOCOL if the stream is malformed, is truncated or has trailing data
 */
export async function decodeFiles(stream: AsyncIterable<Uint8Array>, sink: FileSink): Promise<void> {
  const reader = new ChunkReader(stream, () => invalidStream('the stream is truncated'));
  for (;;) {
    const bytes = await reader.exactly(HEADER_BYTES);
    const length = bytes.readUInt16LE(0);
    if (length === 0) break;
    if (length > MAX_NAME_LENGTH) throw invalidStream(`a file name has ${length} bytes (maximum ${MAX_NAME_LENGTH})`);
    const size = Number(bytes.readBigUInt64LE(2));
    if (!Number.isSafeInteger(size)) throw invalidStream(`a file size of ${size} bytes is out of range`);
    await sink.begin((await reader.exactly(length)).toString('latin1'), size);
    for await (const piece of reader.pieces(size)) await sink.write(piece);
  }
  if (!(await reader.ended())) throw invalidStream('data follows the end marker');
}

/** Returns the header and the name that precede a file's content. */
export function entryHeader(name: string, size: number): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES + name.length);
  bytes.writeUInt16LE(name.length, 0);
  bytes.write(name, HEADER_BYTES, 'latin1');
  bytes.writeBigUInt64LE(BigInt(size), 2);
  return bytes;
}

function invalidStream(reason: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `invalid image stream: ${reason}`);
}
