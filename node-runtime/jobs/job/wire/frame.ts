// Encodes and decodes the frames of the stream between deputy and shim. system/native/stream.h is the C side.
import { PlumpError } from '../../../common/base/errors.ts';

/**
 * The frame types. Each frame is: u8 type, u8 arg, u16le 0, u32le payload length, u64le offset, payload.
 */
const TYPES = {
  /** Bytes of the channel `arg`, in either direction. */
  data: 0x44,
  /** The channel ends at `offset`. */
  end: 0x46,
  /** Acknowledges that all bytes before `offset` were delivered. */
  taken: 0x41,
  /** The reader has closed the channel, so further writes get SIGPIPE. */
  closed: 0x43,
  /** The payload is three u64le: the next offset that the sender expects on each of its incoming channels. */
  hello: 0x48,
  /** Asks the shim where its channels stand, and is its answer. */
  position: 0x50,
  /** Asks the shim how much the job has printed to stdout and stderr, and is its answer. */
  printed: 0x4c,
  /** To the shim: the job was resumed, so the tunnel begins anew. */
  rewind: 0x5a,
  /** To the shim. The payload is the window size as four u16le: rows, columns, and the two sizes in pixels. */
  window: 0x57,
  /** To the shim: everything has arrived, so it may exit. */
  bye: 0x42,
  /** To the shim, from root on its host: close all connections. */
  quiet: 0x51,
  /** To the deputy. The payload is the name of a semaphore or of an abstract socket that the job has. */
  name: 0x4e,
  /** To the deputy. `offset` has a bit for each signal that the job has sent to its parent. */
  forParent: 0x4b,
  /** To the deputy. `arg` is the signal that stopped the program, or 0 if it has continued. */
  stopped: 0x54,
  /** To the deputy. `arg` has the terminal mode bits: 1 waiting for input, 2 non-canonical, 4 no echo, 8 ^C is data. */
  mode: 0x52,
  /** To the deputy. `offset` is the wait status. Payload: file offsets and usage, as system/native/stream.h describes. */
  exited: 0x58,
  /** To the deputy: like `exited`, but other tasks of the job still run. */
  outlived: 0x4f,
} as const;

export type JobFrameType = keyof typeof TYPES;

/** The channel numbers on the wire. */
export const CHANNELS = { in: 0, out: 1, err: 2, screen: 3, keys: 4, signals: 5 } as const;

export interface JobFrame {
  readonly type: JobFrameType;
  readonly arg: number;
  readonly offset: number;
  readonly payload: Buffer;
}

const HEADER_BYTES = 16;
const MAX_PAYLOAD_BYTES = 65_536;

const typeOf = new Map(Object.entries(TYPES).map(([name, code]) => [code as number, name as JobFrameType]));

export function encodeJobFrame(
  type: JobFrameType,
  { arg = 0, offset = 0, payload = Buffer.alloc(0) }: Partial<Omit<JobFrame, 'type'>> = {},
): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header[0] = TYPES[type];
  header[1] = arg;
  header.writeUInt32LE(payload.length, 4);
  header.writeBigUInt64LE(BigInt(offset), 8);
  return Buffer.concat([header, payload]);
}

/** Reads the three offsets of a `hello` frame, or those with which an `exited` frame begins. */
export function readOffsets(payload: Buffer): [number, number, number] {
  if (payload.length !== 24) throw invalidFrame(`${payload.length} bytes of offsets`);
  return [0, 8, 16].map((at) => Number(payload.readBigInt64LE(at))) as [number, number, number];
}

/** Encodes a `hello` frame that requests these offsets next. */
export function encodeHello(wanted: readonly [number, number, number]): Buffer {
  const payload = Buffer.alloc(24);
  for (const [i, offset] of wanted.entries()) payload.writeBigUInt64LE(BigInt(offset), 8 * i);
  return encodeJobFrame('hello', { payload });
}

/** Reassembles frames from arbitrary chunks of a byte stream. */
export class JobFrameReader {
  #bytes: Buffer = Buffer.alloc(0);

  /** @throws PlumpError PLUMP_PROTOCOL if the bytes are not a valid frame */
  *feed(chunk: Buffer): Generator<JobFrame> {
    this.#bytes = this.#bytes.length === 0 ? chunk : Buffer.concat([this.#bytes, chunk]);
    while (this.#bytes.length >= HEADER_BYTES) {
      const length = this.#bytes.readUInt32LE(4);
      const type = typeOf.get(this.#bytes[0] ?? 0);
      if (type === undefined || length > MAX_PAYLOAD_BYTES || this.#bytes.readUInt16LE(2) !== 0)
        throw invalidFrame(this.#bytes.toString('hex', 0, HEADER_BYTES));
      if (this.#bytes.length < HEADER_BYTES + length) return;
      const frame = {
        type,
        arg: this.#bytes[1] ?? 0,
        offset: Number(this.#bytes.readBigUInt64LE(8)),
        payload: this.#bytes.subarray(HEADER_BYTES, HEADER_BYTES + length),
      };
      this.#bytes = this.#bytes.subarray(HEADER_BYTES + length);
      yield frame;
    }
  }
}

function invalidFrame(what: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `invalid frame in a job stream: ${what}`);
}
