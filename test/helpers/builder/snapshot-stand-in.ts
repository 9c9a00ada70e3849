// A local server with the URLs of Debian's snapshot service. It also works as a proxy, for the service's real name.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { environmentSources } from '#builder/host/apt/debian-sources.ts';
import { download } from '#builder/host/apt/direct/download.ts';
import { sourcesAt } from '#builder/host/apt/snapshots.ts';

const SNAPSHOT_URL = /\/archive\/(debian|debian-security)\/(\d{8}T\d{6}Z)\/+(.*)$/;
const CONTENTS = '/file/archive/';

/** Returns a file of an archive, or undefined if it has none of that name. */
export type ReadArchive = (archive: string, file: string) => Promise<Buffer | undefined> | Buffer | undefined;

export class SnapshotStandIn implements Disposable {
  /** The URL of each request. */
  readonly requests: string[] = [];
  /** Changes a file on its way to the client. */
  tamper: (file: string, content: Buffer) => Buffer = (_file, content) => content;
  /** Returns a status, such as 429, with which the file is refused. */
  refuse: (file: string) => number | undefined = () => undefined;
  retryAfter = '1';
  readonly #server: Server;

  private constructor(read: ReadArchive) {
    const contentOf = async (url: string) => {
      const [, archive, , file = ''] = SNAPSHOT_URL.exec(url) ?? [];
      const content = archive === undefined ? undefined : await read(archive, decodeURIComponent(file));
      return content && this.tamper(file, content);
    };
    this.#server = createServer(({ url = '', headers }, response) => {
      // As the real service does, it limits the named files, and redirects to another path for their contents.
      if (!url.includes(CONTENTS)) {
        this.requests.push(url.startsWith('/') ? `http://${headers.host}${url}` : url);
        const status = this.refuse(url) ?? 302;
        const more =
          status === 302 ? { location: url.replace('/archive/', CONTENTS) } : { 'retry-after': this.retryAfter };
        return void response
          .writeHead(url.includes('/archive/') ? status : 404, { 'content-length': 0, ...more })
          .end();
      }
      contentOf(url).then(
        (content) =>
          response
            .writeHead(content === undefined ? 404 : 200, { 'content-length': content?.length ?? 0 })
            .end(content),
        () => response.writeHead(502, { 'content-length': 0 }).end(),
      );
    });
    // A tunnel leads to this same server.
    this.#server.on('connect', (_request, socket) => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      this.#server.emit('connection', socket);
    });
  }

  static async open(read: ReadArchive): Promise<SnapshotStandIn> {
    const standIn = new SnapshotStandIn(read);
    await once(standIn.#server.listen(0, '127.0.0.1'), 'listening');
    return standIn;
  }

  get origin(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The URL of the main archive as it was at that time. */
  mirrorAt(date: Date): string {
    return `${this.origin}/archive/debian/${date.toISOString().replace(/[-:]|\.\d+/g, '')}/`;
  }

  [Symbol.dispose](): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

/** Opens a stand-in that has the files of this machine's Debian mirror. */
export function standInForMirror(): Promise<SnapshotStandIn> {
  const sources = sourcesAt(environmentSources(process.env, 'trixie'), new Date());
  const uriOf = (archive: string) => sources.at(archive === 'debian' ? 0 : -1)?.uri.replace(/\/$/, '');
  return SnapshotStandIn.open((archive, file) => download(`${uriOf(archive)}/${file}`));
}

/** Returns a copy with one changed byte after the first place that has this text. */
export function withChangedByte(content: Buffer, after: string): Buffer {
  const copy = Buffer.from(content);
  const at = copy.indexOf(after) + after.length;
  copy[at] = copy[at] === 0x31 ? 0x32 : 0x31;
  return copy;
}
