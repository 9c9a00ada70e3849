// The length-prefixed framing of QEMU's `-netdev stream`.

import { PlumpError } from '#runtime/common/base/errors.ts';

/** QEMU never sends a longer frame, even with offloads. */
const MAX_FRAME_BYTES = 128 * 1024;
const MIN_FRAME_BYTES = 14;

/** Encodes a frame as a u32be length followed by its bytes. */
export function encodeEthernet(frame: Buffer): Buffer {
  const out = Buffer.allocUnsafe(4 + frame.length);
  out.writeUInt32BE(frame.length, 0);
  frame.copy(out, 4);
  return out;
}

/** Splits a byte stream into Ethernet frames. Frames are views of the input, so copy any that you keep. */
export class EthernetReader {
  #rest: Buffer = Buffer.alloc(0);

  /** @throws PlumpError PLUMP_PROTOCOL for an impossible length, which means that the stream is out of sync. */
  *feed(chunk: Buffer): Generator<Buffer> {
    this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (this.#rest.length >= 4) {
      const length = this.#rest.readUInt32BE(0);
      if (length < MIN_FRAME_BYTES || length > MAX_FRAME_BYTES)
        throw new PlumpError('PLUMP_PROTOCOL', `virtual switch: a frame of ${length} bytes is invalid`);
      if (this.#rest.length < 4 + length) return;
      const frame = this.#rest.subarray(4, 4 + length);
      this.#rest = this.#rest.subarray(4 + length);
      yield frame;
    }
  }
}
