// Streams snapshots to all open pages as server-sent events. It polls the agent only while a page is connected.
import type { ServerResponse } from 'node:http';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { Snapshot } from './wire.ts';

const INTERVAL_MS = 1000;
const MAX_INTERVAL_MS = 3000;
/** A slow agent is left alone for this many times as long as it took to answer. */
const IDLE_FACTOR = 3;
const MAX_PAGES = 64;

export class Feed implements Disposable {
  readonly #take: () => Promise<Snapshot>;
  readonly #pages = new Set<ServerResponse>();
  #timer: NodeJS.Timeout | undefined;
  #isPolling = false;
  #isOutdated = false;

  constructor(take: () => Promise<Snapshot>) {
    this.#take = take;
  }

  /** Sends `snapshot` events to a page, or `problem` events while the agent does not answer. */
  add(response: ServerResponse): void {
    if (this.#pages.size >= MAX_PAGES) throw new PlumpError('PLUMP_BUSY', `${MAX_PAGES} pages are connected already`);
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
    this.#pages.add(response);
    response.on('close', () => this.#pages.delete(response));
    this.refresh();
  }

  /** Sends a new snapshot as soon as possible, so that a page shows the result of an action at once. */
  refresh(): void {
    clearTimeout(this.#timer);
    this.#isOutdated = this.#isPolling;
    if (!this.#isPolling && this.#pages.size > 0) void this.#poll();
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#pages.clear();
  }

  async #poll(): Promise<void> {
    this.#isPolling = true;
    const start = performance.now();
    const message = await this.#take().then(
      (snapshot) => eventText('snapshot', snapshot),
      (error: unknown) => eventText('problem', messageOf(error)),
    );
    this.#isPolling = false;
    // Each snapshot is complete, so a page that has not read the previous one can skip it.
    for (const page of this.#pages) if (!page.writableNeedDrain) page.write(message);
    const delay = Math.min(MAX_INTERVAL_MS, Math.max(INTERVAL_MS, IDLE_FACTOR * (performance.now() - start)));
    if (this.#pages.size > 0) this.#timer = setTimeout(() => this.refresh(), this.#isOutdated ? 0 : delay);
  }
}

function eventText(name: string, data: unknown): string {
  return `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
}
