// Stores the untrusted image streams of one new checkpoint in segments.
import { PlumpError } from '../../common/base/errors.ts';
import { withIdleTimeout } from '../../common/base/idle-timeout.ts';
import { SerialQueue } from '../../common/base/serial-queue.ts';
import { decodeFiles, entryHeader } from '../../system/criu/wire/image-stream.ts';
import { parsePiece, RESET_ENTRY } from '../../system/criu/wire/memory-copy.ts';
import type { IntakeRequest } from '../../jobs/home/core/checkpoints/checkpoint-store.ts';
import { isImageName } from '../../jobs/host/core/image-names.ts';
import type { ImagePart } from '../../common/model/job/guest-ops.ts';
import type { Disk } from './disk.ts';
import { type Manifest, type Segment } from './manifest.ts';
import { SegmentWriter } from './segment.ts';

/** Longer than the sender's timeouts, so that it fails first. */
const IDLE_TIMEOUT_MS = 140_000;
/** A checkpoint has the shim, up to eight rounds, the dump and the rest. This leaves space for retries. */
const MAX_STREAMS = 32;
const MAX_IMAGES = 100_000;

/** Memory and the other images go to separate segments, because later checkpoints build on the memory alone. */
export class IncomingImages {
  readonly request: IntakeRequest;
  /** The bytes that were written. */
  bytes = 0;
  /** The files that were created, whether they are still needed or not. */
  readonly files: string[] = [];
  readonly #disk: Disk;
  readonly #admit: (bytes: number) => Promise<void>;
  readonly #stop = new AbortController();
  readonly #queue = new SerialQueue();
  readonly #names = new Set<string>();
  #pages: readonly Segment[];
  #images: readonly Segment[] = [];
  /** After a broken stream the host must send all memory again, because CRIU has reset its dirty bits. */
  #state: 'open' | 'torn' | 'whole' = 'open';
  #streams = 0;

  /**
   * @param base the memory of the stored checkpoint, if the new one builds on it
   * @param admit rejects if there is no space for these bytes
   */
  constructor(request: IntakeRequest, disk: Disk, base: readonly Segment[], admit: (bytes: number) => Promise<void>) {
    this.request = request;
    this.#disk = disk;
    this.#pages = base;
    this.#admit = admit;
  }

  /** Aborts when the checkpoint is given up. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  receive(part: ImagePart, stream: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#state === 'whole' || ++this.#streams > MAX_STREAMS)
        throw new PlumpError('PLUMP_REFUSED', `checkpoint ${this.request.id} expects no more images`);
      try {
        await this.#store(withIdleTimeout(stream, { idleMs: IDLE_TIMEOUT_MS, signal: this.signal }));
      } catch (error) {
        this.#state = 'torn';
        throw error;
      }
      if (part === 'rest' && this.#state === 'open') this.#state = 'whole';
    });
  }

  /** @throws PlumpError PLUMP_REFUSED unless every stream has arrived completely */
  segments(): Pick<Manifest, 'pages' | 'images'> {
    this.signal.throwIfAborted();
    if (this.#state === 'whole' && this.#names.has('init')) return { pages: this.#pages, images: this.#images };
    throw new PlumpError('PLUMP_REFUSED', `the images of checkpoint ${this.request.id} are incomplete`);
  }

  /** Resolves when no more files are written. */
  close(): Promise<void> {
    this.#stop.abort(new PlumpError('PLUMP_REFUSED', `checkpoint ${this.request.id} was given up`));
    return this.#queue.run(() => Promise.resolve());
  }

  async #store(stream: AsyncIterable<Uint8Array>): Promise<void> {
    const [pages, images] = [this.#writer('pages'), this.#writer('images')];
    let [current, previous] = [images, ''];
    await decodeFiles(stream, {
      begin: async (name, size) => {
        if (name === RESET_ENTRY && size === 0 && previous === '') return this.#reset();
        current = parsePiece(name, size) === undefined ? images : pages;
        // A repeated name continues the current image.
        if (current === images && name !== previous) this.#addName(name);
        previous = name;
        await current.write(entryHeader(name, size));
      },
      write: (bytes) => current.write(bytes),
    });
    this.#pages = [...this.#pages, ...(await pages.finish())];
    this.#images = [...this.#images, ...(await images.finish())];
  }

  #reset(): void {
    this.#pages = [];
    if (this.#names.size <= Number(this.#names.has('init'))) this.#state = 'open';
  }

  /** A target would refuse the same names, and then the checkpoint would be worthless when it is needed. */
  #addName(name: string): void {
    if (name !== 'init' && !isImageName(name))
      throw new PlumpError('PLUMP_PROTOCOL', `'${name}' is not a valid image name`);
    if (name !== 'init' && this.#names.has(name))
      throw new PlumpError('PLUMP_PROTOCOL', `image '${name}' was already received`);
    if (this.#names.add(name).size > MAX_IMAGES)
      throw new PlumpError('PLUMP_REFUSED', `a checkpoint may have at most ${MAX_IMAGES} images`);
  }

  #writer(kind: 'pages' | 'images'): SegmentWriter {
    const { id, token } = this.request;
    const name = `${id}-${token.slice(0, 16)}-${this.#streams}.${kind}`;
    this.files.push(name);
    return new SegmentWriter(this.#disk, name, async (bytes) => {
      await this.#admit(bytes);
      this.bytes += bytes;
    });
  }
}
