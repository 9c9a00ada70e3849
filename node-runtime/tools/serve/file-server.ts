// Serves the files of the PXE tree by HTTP, and reports the progress of each download.
import { once } from 'node:events';
import { read } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { TreeFile } from './boot-tree.ts';

const MAX_CONNECTIONS = 400;
const STALLED_MS = 120_000;
const CHUNK_BYTES = 256 * 1024;

export interface FileServerOptions {
  readonly address: string;
  readonly port: number;
  /** Everything that is served, by path without the leading slash. */
  readonly files: ReadonlyMap<string, TreeFile | Buffer>;
  /** Returns the receiver of a download's progress (0 to 1), or undefined if this client must be refused. */
  admit(client: string, name: string): ((fraction: number) => void) | undefined;
}

/** @throws PlumpError PLUMP_BUSY if the port is in use */
export async function startFileServer(options: FileServerOptions): Promise<Disposable> {
  const { address, port } = options;
  const server = createServer(
    (request, response) => void send(options, request, response).catch(() => response.destroy()),
  );
  server.maxConnections = MAX_CONNECTIONS;
  server.timeout = STALLED_MS;
  await once(server.listen(port, address), 'listening').catch((cause: NodeJS.ErrnoException) => {
    const reason =
      cause.code === 'EADDRINUSE' ? 'is in use by another program' : `cannot be opened: ${messageOf(cause)}`;
    throw new PlumpError('PLUMP_BUSY', `TCP port ${port} of ${address} ${reason}`, {
      cause,
      hint: 'choose another with --port',
    });
  });
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

async function send(options: FileServerOptions, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const name = (request.url ?? '').slice(1);
  const file = options.files.get(name);
  if (request.method !== 'GET' || file === undefined) return void response.writeHead(404).end();
  const progress = options.admit(request.socket.remoteAddress ?? '', name);
  if (progress === undefined) return void response.writeHead(403).end();
  response.writeHead(200, { 'content-length': Buffer.isBuffer(file) ? file.length : file.size });
  await pipeline(Buffer.isBuffer(file) ? [file] : chunksOf(file, progress), response);
  progress(1);
}

/** Reads at explicit positions, because all downloads share the descriptor. A read stream would close it on an error. */
async function* chunksOf({ fd, size }: TreeFile, progress: (fraction: number) => void): AsyncGenerator<Buffer> {
  for (let position = 0; position < size; ) {
    progress(position / size);
    const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, size - position));
    const { bytesRead } = await promisify(read)(fd, buffer, 0, buffer.length, position);
    if (bytesRead === 0) throw new Error('the file was truncated');
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
