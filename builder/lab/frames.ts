// The wire format of the command channel between this machine (the host) and lab-agent in a VM (the guest).

import { PlumpError } from '#runtime/common/base/errors.ts';

/**
 * Frame types. A frame is a u32le payload length, a u32le session ID, a u8 type and the payload.
 * builder/lab/native/lab-agent/frame.h must match; test/unit/builder/lab/lab-agent.test.ts checks that.
 */
export const FRAME = {
  /** Host: flags (u8), then argv, with a NUL after each argument. */
  exec: 1,
  stdin: 2,
  stdinEof: 3,
  stdout: 4,
  stderr: 5,
  /** Guest: i32le status, 128 + signal when a signal ended it. */
  exit: 6,
  /** Host: u8 number of the signal, to the process group. */
  signal: 7,
  /** Host: a random 8-byte ID, which the guest echoes. A new ID ends all earlier sessions. */
  hello: 8,
  /** Host: path of a unix socket; then stdin/stdinEof to it, stdout from it, exit at its end. */
  connect: 9,
  /** Host: u16le rows, u16le columns. */
  windowSize: 10,
  /** Guest: u32le count of stdin bytes consumed. The host may then send that many more. */
  taken: 11,
} as const;

/** Flags of {@link FRAME.exec}. */
export const EXEC_FLAG = { tty: 1, detach: 2 } as const;

/** The maximum unacknowledged stdin per session, which is the size of the guest's buffer. */
export const STDIN_WINDOW = 64 * 1024;

const HEADER_BYTES = 9;
/** A longer frame means that the stream is out of sync. */
const MAX_PAYLOAD_BYTES = 1 << 20;

/** One frame, decoded. */
export interface Frame {
  readonly id: number;
  readonly type: number;
  readonly payload: Buffer;
}

/** Encodes a frame. The length field counts only the payload. */
export function encodeFrame(id: number, type: number, payload: Uint8Array = new Uint8Array()): Buffer {
  const frame = Buffer.allocUnsafe(HEADER_BYTES + payload.length);
  frame.writeUInt32LE(payload.length, 0);
  frame.writeUInt32LE(id, 4);
  frame.writeUInt8(type, 8);
  frame.set(payload, HEADER_BYTES);
  return frame;
}

/** Splits a byte stream into frames, regardless of chunk boundaries. */
export class FrameReader {
  #rest: Buffer = Buffer.alloc(0);

  /** @throws PlumpError PLUMP_PROTOCOL for a frame that is too long. */
  *feed(chunk: Buffer): Generator<Frame> {
    this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (this.#rest.length >= HEADER_BYTES) {
      const length = this.#rest.readUInt32LE(0);
      if (length > MAX_PAYLOAD_BYTES)
        throw new PlumpError('PLUMP_PROTOCOL', `command channel: a frame of ${length} bytes is too long`);
      if (this.#rest.length < HEADER_BYTES + length) return;
      const payload = this.#rest.subarray(HEADER_BYTES, HEADER_BYTES + length);
      const frame = { id: this.#rest.readUInt32LE(4), type: this.#rest.readUInt8(8), payload };
      this.#rest = this.#rest.subarray(HEADER_BYTES + length);
      yield frame;
    }
  }
}
