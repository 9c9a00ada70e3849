// The receiving side of CRIU's page server protocol. It turns the memory of a dump into image files.
import { PlumpError } from '../../../common/base/errors.ts';
import { ChunkReader } from '../../../common/base/chunk-reader.ts';
import type { StreamedFile } from './image-stream.ts';
import { PAGE_BYTES } from './page-ranges.ts';
import { fileOf, type PageRun, pagemapImage, PRESENT } from './pagemap.ts';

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
/** The low byte of a target tells a task's private memory from shared memory. */
const KINDS = { task: 1, shared: 2 } as const;
const KIND_BITS = 8n;
/** CRIU numbers the pages files that it writes itself from 1, so ours start well above that. */
const FIRST_PAGES_ID = 0x1_0001;

interface Command extends PageRun {
  readonly command: number;
  readonly target: bigint;
}

/** A task, by its PID inside the job, or a piece of shared memory. */
export interface MemoryOwner {
  readonly isShared: boolean;
  readonly id: bigint;
}

/** Collects the pages of one owner. CRIU sends them in the order of their addresses. */
export interface MemoryImage {
  /** Returns the name under which the contents of these pages are sent, or undefined to drop them. */
  add(run: PageRun): string | undefined;
  /** Returns the files that follow the pages. */
  finish(): readonly StreamedFile[];
}

/** Decides which files the pages of a dump become. */
export interface PageLayout {
  /** Whether CRIU may leave out the pages that this owner has not written since the previous dump. */
  hasParent(owner: MemoryOwner): boolean;
  open(owner: MemoryOwner, pagesId: number): MemoryImage;
}

/** The images that CRIU's own page server would write for a dump without a parent. */
export const WHOLE_IMAGES: PageLayout = {
  hasParent: () => false,
  open({ isShared, id }, pagesId) {
    const runs: PageRun[] = [];
    return {
      add(run) {
        runs.push(run);
        return `pages-${pagesId}.img`;
      },
      finish: () => [fileOf(`pagemap-${isShared ? 'shmem-' : ''}${id}.img`, pagemapImage(pagesId, runs))],
    };
  },
};

/**
 * Yields the memory of a dump as files. Pages are yielded as they arrive, so the job's memory is never held twice.
 * @param stream what the dump sends
 * @param answer sends a reply to CRIU
 * @throws PlumpError PLUMP_PROTOCOL if the stream is truncated or uses an unknown protocol
 */
export async function* pageImages(
  stream: AsyncIterable<Uint8Array>,
  answer: (bytes: Uint8Array) => void,
  layout: PageLayout = WHOLE_IMAGES,
): AsyncGenerator<StreamedFile> {
  const reader = new ChunkReader(stream, () => invalidStream('the stream is truncated'));
  const nextCommand = commandReader(reader);
  let current: MemoryImage | undefined;
  for (let id = FIRST_PAGES_ID; ; ) {
    const request = await nextCommand();
    switch (request.command) {
      case PARENT:
        // The reply is an int.
        answer(Buffer.of(Number(layout.hasParent(ownerOf(request))), 0, 0, 0));
        break;
      case OPEN:
        yield* current?.finish() ?? [];
        current = layout.open(ownerOf(request), id++);
        // The same reply, as a single byte.
        answer(Buffer.of(Number(layout.hasParent(ownerOf(request)))));
        break;
      case ADD: {
        if (current === undefined) throw invalidStream('pages arrived before a pagemap was opened');
        const name = current.add(request);
        const size = (request.flags & PRESENT) === 0 ? 0 : request.pages * PAGE_BYTES;
        if (name === undefined) await skip(reader, size);
        else if (size > 0) yield { name, size, content: () => reader.pieces(size) };
        break;
      }
      case CLOSE:
      case FORCE_CLOSE:
        yield* current?.finish() ?? [];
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

function ownerOf({ target }: Command): MemoryOwner {
  const kind = Number(BigInt.asUintN(Number(KIND_BITS), target));
  if (kind !== KINDS.task && kind !== KINDS.shared) throw invalidStream(`unknown kind of memory ${target}`);
  return { isShared: kind === KINDS.shared, id: target >> KIND_BITS };
}

async function skip(reader: ChunkReader, size: number): Promise<void> {
  const pieces = reader.pieces(size);
  while ((await pieces.next()).done !== true);
}

function invalidStream(reason: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `invalid page stream from CRIU: ${reason}`);
}
