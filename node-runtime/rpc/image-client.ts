// Uploads the images of a migration to another member, as one HTTP request on the overlay.
import { type ClientRequest, request } from 'node:http';
import type { Socket } from 'node:net';
import { PlumpError } from '../base/errors.ts';
import { writeCompressed } from './compressed-stream.ts';
import { decodeRefusal } from './rpc-line.ts';

const MAX_RESPONSE_BYTES = 2 ** 20;
/** An image stream that is blocked for this long is aborted. */
const STALLED_MS = 20_000;
/** The idle timeout of the memory stream. CRIU sends nothing while it archives the job's /dev/shm. */
const MEMORY_IDLE_TIMEOUT_MS = 120_000;

/** One upload. */
export interface ImageUpload {
  connect(): Socket;
  /** Identifies the job, the migration and the part. */
  readonly query: URLSearchParams;
  readonly images: AsyncIterable<Uint8Array>;
  readonly signal: AbortSignal;
}

/** Resolves when the target has stored the images. @throws PlumpError if it refuses them, or the connection's error */
export async function uploadImages({ connect, query, images, signal }: ImageUpload): Promise<void> {
  const sent = request({ createConnection: connect, method: 'POST', path: `/?${query}`, signal });
  endWhenStalled(sent, query.get('part') === 'memory' ? MEMORY_IDLE_TIMEOUT_MS : STALLED_MS);
  const answered = responseOf(sent);
  // Both outcomes of the upload end the request, and `answered` then reports the result.
  writeCompressed(images, (bytes) => written(sent, bytes)).then(
    () => sent.end(),
    (error: Error) => sent.destroy(error),
  );
  // A target that refuses the images responds before the upload is complete.
  await answered.finally(() => sent.destroy());
}

/** Resolves when the kernel has accepted the bytes. A closed request does not always call the write callback. */
function written(sent: ClientRequest, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const closed = () => reject(new Error('the connection was closed during the upload'));
    sent.once('close', closed).write(bytes, (error) => {
      sent.off('close', closed);
      if (error) reject(error);
      else resolve();
    });
  });
}

function responseOf(sent: ReturnType<typeof request>): Promise<unknown> {
  return new Promise((resolve, reject) => {
    sent.on('error', reject);
    sent.on('response', (response) => {
      const chunks: Buffer[] = [];
      let length = 0;
      response.on('data', (chunk: Buffer) => {
        length += chunk.length;
        if (length > MAX_RESPONSE_BYTES) sent.destroy(new Error(`the response exceeds ${MAX_RESPONSE_BYTES} bytes`));
        chunks.push(chunk);
      });
      response.on('error', reject);
      response.on('end', () => {
        try {
          const answer = JSON.parse(Buffer.concat(chunks).toString('utf8')) as { value?: unknown; error?: unknown };
          if (response.statusCode === 200) resolve(answer.value);
          else reject(decodeRefusal(answer.error));
        } catch (cause) {
          reject(
            new PlumpError('PLUMP_PROTOCOL', `a member's response (HTTP ${response.statusCode}) is not valid JSON`, {
              cause,
            }),
          );
        }
      });
    });
  });
}

/** Aborts a request whose pending bytes make no progress, or that has had nothing to send for `maxIdleMs`. */
function endWhenStalled(sent: ClientRequest, maxIdleMs: number): void {
  let idleMs = 0;
  let before = 0;
  const checkProgress = () => {
    const { bytesWritten = 0 } = sent.socket ?? {};
    if (bytesWritten > before) idleMs = 0;
    before = bytesWritten;
    const isStuck = sent.writableLength > 0 || (sent.socket?.writableLength ?? 0) > 0;
    idleMs += STALLED_MS;
    if (isStuck || idleMs >= maxIdleMs)
      sent.destroy(new Error(`the image stream made no progress for ${idleMs / 1000} s`));
  };
  // The timeout is set on the socket, because a request with `createConnection` ignores its `timeout` option.
  sent.on('socket', (socket) => {
    socket.setTimeout(STALLED_MS).on('timeout', () => {
      checkProgress();
      socket.setTimeout(STALLED_MS);
    });
  });
}
