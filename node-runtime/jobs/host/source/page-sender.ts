// The source's page server: forwards a guest's memory to the target during a dump or pre-dump.
import { PlumpError } from '../../../common/base/errors.ts';
import type { StreamedFile } from '../../../system/criu/wire/image-stream.ts';
import { pageImages, type PageLayout } from '../../../system/criu/wire/page-server.ts';
import type { BulkSocket } from '../../../system/linux/net/bulk-socket.ts';

/** Where the memory of one dump goes. */
export interface PageDestination {
  readonly layout: PageLayout;
  /** Resolves when the receiver has stored all files. */
  send(images: AsyncIterable<StreamedFile>): Promise<void>;
  /** Counts the bytes while they are sent. */
  readonly progress: { sentBytes: number };
}

/** Streams the memory pages to the target as CRIU reads them, so that the source never holds a second copy. */
export class PageSender {
  readonly #destination: PageDestination;
  #sent: Promise<unknown> = Promise.resolve();
  #bytes = 0;

  constructor(destination: PageDestination) {
    this.#destination = destination;
  }

  /** Starts to serve CRIU's page server channel. `alive` is called for each chunk, as a heartbeat. */
  begin(stream: BulkSocket, alive: () => void): void {
    // CRIU reports its own errors.
    stream.on('error', () => {});
    // An error is kept as a value until ended() is called.
    this.#sent = stream
      .hasChunk()
      .then(() => this.#forward(stream, alive))
      .then(
        () => undefined,
        (error: unknown) => error,
      );
    // Closing the channel makes the dump fail at once if the target does not accept the memory.
    void this.#sent.then((error) => error !== undefined && stream.destroy());
  }

  /**
   * Waits until the target has all pages, and returns their size in bytes.
   * @param dumpSucceeded whether CRIU exited successfully
   * @throws the error of the transfer
   */
  async ended(dumpSucceeded: boolean): Promise<number> {
    const error = await this.#sent;
    // After a failed dump a protocol error is only a consequence. Any other error is the cause of the failure.
    const isConsequence = error instanceof PlumpError && error.code === 'PLUMP_PROTOCOL';
    if (error !== undefined && (dumpSucceeded || !isConsequence)) throw error;
    return this.#bytes;
  }

  #forward(stream: BulkSocket, alive: () => void): Promise<void> {
    const { layout, send, progress } = this.#destination;
    const chunks = withHeartbeat(stream.chunks(), ({ length }) => {
      progress.sentBytes += length;
      alive();
    });
    return send(this.#counted(pageImages(chunks, (bytes) => void stream.write(bytes), layout)));
  }

  async *#counted(images: AsyncIterable<StreamedFile>): AsyncGenerator<StreamedFile> {
    for await (const image of images) {
      this.#bytes += image.size;
      yield image;
    }
  }
}

async function* withHeartbeat(
  stream: AsyncIterable<Uint8Array>,
  onChunk: (chunk: Uint8Array) => void,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of stream) {
    onChunk(chunk);
    yield chunk;
  }
}
