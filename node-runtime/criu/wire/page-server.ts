// The receiving side of CRIU's page server protocol. It turns the memory of a dump into image files.
import { PlumpError } from '../../base/errors.ts';
import { ChunkReader } from '../../base/chunk-reader.ts';
import type { StreamedFile } from './image-stream.ts';
import { imageOf, varintField } from './encode.ts';

/** Command numbers (criu/page-xfer.c; unchanged from 3.12 to 4.2). */
const OPEN = 4;
const PARENT = 5;
const ADD = 6;
const CLOSE = 0x1023;
const FORCE_CLOSE = 0x1024;
/** The first word of a command holds its number in the low 16 bits and flags in the high 16 bits. */
const COMMAND_MASK = 0xffff;
const FLAG_BITS = 16;
/** Up to CRIU 4.1, a command is u32 number, u32 pages, u64 address and u64 target, in the host's byte order. */
const NARROW_BYTES = 24;
/** From CRIU 4.2 on, the page count is a u64 that follows four bytes of padding. */
const WIDE_BYTES = 32;
/** This flag means that the page contents follow the command. */
const PRESENT = 4;
const PAGE_BYTES = 4096;
/** The low byte of a target tells a task's private memory from shared memory. */
const KINDS: Readonly<Record<number, string>> = { 1: 'pagemap', 2: 'pagemap-shmem' };
const KIND_BITS = 8n;
/** CRIU numbers the pages files that it writes itself from 1, so ours start well above that. */
const FIRST_PAGES_ID = 0x1_0001;
const PAGEMAP_MAGIC = 0x5608_4025;

interface Command {
  readonly command: number;
  readonly flags: number;
  readonly pages: number;
  readonly address: bigint;
  readonly target: bigint;
}

/** The pagemap that is being received. */
interface Pagemap {
  readonly name: string;
  readonly pagesName: string;
  readonly entries: Buffer[];
}

/**
 * Yields the images that CRIU's own page server would write. Pages are yielded as they arrive, so the job's memory is
 * never held twice.
 * @param stream what the dump sends
 * @param answer sends a reply to CRIU
 * @throws PlumpError PLUMP_PROTOCOL if the stream is truncated or uses an unknown protocol
 */
export async function* pageImages(
  stream: AsyncIterable<Uint8Array>,
  answer: (bytes: Uint8Array) => void,
): AsyncGenerator<StreamedFile> {
  const reader = new ChunkReader(stream, () => invalidStream('the stream is truncated'));
  const nextCommand = commandReader(reader);
  let current: Pagemap | undefined;
  for (let id = FIRST_PAGES_ID; ; ) {
    const request = await nextCommand();
    switch (request.command) {
      case PARENT:
        // The reply is an int. Zero means that there is no parent dump.
        answer(Buffer.alloc(4));
        break;
      case OPEN:
        if (current) yield pagemapFile(current);
        current = openPagemap(request.target, id++);
        // The same reply, as a single byte.
        answer(Buffer.alloc(1));
        break;
      case ADD:
        if (current === undefined) throw invalidStream('pages arrived before a pagemap was opened');
        current.entries.push(entryOf(request));
        if ((request.flags & PRESENT) !== 0) yield pagesFile(current, request.pages * PAGE_BYTES, reader);
        break;
      case CLOSE:
      case FORCE_CLOSE:
        if (current) yield pagemapFile(current);
        answer(Buffer.alloc(4));
        return;
      default:
        throw invalidStream(`unknown command ${request.command}`);
    }
  }
}

/**
 * Returns a function that reads the next command. The first command shows which layout CRIU uses: it has a target but
 * no address, so bytes 16 to 23 are zero only in the wide layout. A closing command has neither and is the last one.
 */
function commandReader(reader: ChunkReader): () => Promise<Command> {
  let length: number | undefined;
  return async () => {
    if (length !== undefined) return decodeCommand(await reader.exactly(length));
    const start = Buffer.from(await reader.exactly(NARROW_BYTES));
    const { command, target } = decodeCommand(start);
    length = (command === OPEN || command === PARENT) && target === 0n ? WIDE_BYTES : NARROW_BYTES;
    return decodeCommand(Buffer.concat([start, await reader.exactly(length - NARROW_BYTES)]));
  };
}

function decodeCommand(bytes: Buffer): Command {
  const first = bytes.readUInt32LE(0);
  return {
    command: first & COMMAND_MASK,
    flags: first >>> FLAG_BITS,
    pages: bytes.length === WIDE_BYTES ? Number(bytes.readBigUInt64LE(8)) : bytes.readUInt32LE(4),
    address: bytes.readBigUInt64LE(bytes.length - 16),
    target: bytes.readBigUInt64LE(bytes.length - 8),
  };
}

function openPagemap(target: bigint, id: number): Pagemap {
  const kind = KINDS[Number(BigInt.asUintN(Number(KIND_BITS), target))];
  if (kind === undefined) throw invalidStream(`unknown kind of memory ${target}`);
  const header = varintField(1, BigInt(id));
  return { name: `${kind}-${target >> KIND_BITS}.img`, pagesName: `pages-${id}.img`, entries: [header] };
}

/** Encodes a pagemap_entry (pagemap.proto) with the 32-bit page count, which every CRIU version reads. */
function entryOf({ address, pages, flags }: Command): Buffer {
  return Buffer.concat([varintField(1, address), varintField(2, BigInt(pages)), varintField(4, BigInt(flags))]);
}

function pagemapFile({ name, entries }: Pagemap): StreamedFile {
  const image = imageOf(PAGEMAP_MAGIC, entries);
  return {
    name,
    size: image.length,
    async *content() {
      yield image;
    },
  };
}

function pagesFile({ pagesName: name }: Pagemap, size: number, reader: ChunkReader): StreamedFile {
  return { name, size, content: () => reader.pieces(size) };
}

function invalidStream(reason: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `invalid page stream from CRIU: ${reason}`);
}
