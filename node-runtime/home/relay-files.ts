// Writes the files that tell home's relay where each job is.
import { mkdirSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { SerialQueue } from '../base/serial-queue.ts';
import { writeError } from '../base/write-error.ts';
import type { RelayTable } from './core/home-context.ts';
import type { Job } from '../job/core/job.ts';
import { guestPaths } from '../model/guest-paths.ts';
import { relayClose } from '../job/linux/relay-control.ts';

/**
 * Each job has a one-line file, out-ID, which the relay reads for every new connection. After each change the relay
 * closes the job's connections, and the deputy reconnects according to the new line.
 */
export class RelayFiles implements RelayTable {
  readonly #directory: string;
  readonly #self: string;
  /** Serialises the writes for each job, so that the last one wins. */
  readonly #queues = new Map<string, SerialQueue>();

  constructor(directory: string, self: string) {
    this.#directory = directory;
    this.#self = self;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  }

  wait(job: Job): Promise<void> {
    return this.#put(job, 'wait');
  }

  connect(job: Job): Promise<void> {
    const { id, generation, host, token } = job;
    const here = `local ${guestPaths({ id, generation }).socket}`;
    return this.#put(job, host === this.#self ? here : `peer ${host} ${generation} ${token}`);
  }

  over(job: Job, status: number, text: string): Promise<void> {
    return this.#put(job, `over ${status} ${text.replace(/\s+/g, ' ')}`);
  }

  async remove({ id }: Job): Promise<void> {
    await this.#queueOf(id).run(() => rm(this.#file(id), { force: true }));
    this.#queues.delete(id);
    await relayClose(id);
  }

  #put(job: Job, where: string): Promise<void> {
    return this.#queueOf(job.id).run(() => this.#write(job, where));
  }

  #queueOf(id: string): SerialQueue {
    const queue = this.#queues.get(id) ?? new SerialQueue();
    this.#queues.set(id, queue);
    return queue;
  }

  async #write({ id, spec, deputy }: Job, where: string): Promise<void> {
    const file = this.#file(id);
    try {
      await writeFile(`${file}.new`, `${spec.user.uid} ${deputy.token} ${where}\n`, { mode: 0o600 });
      await rename(`${file}.new`, file);
    } catch (cause) {
      await rm(`${file}.new`, { force: true });
      throw writeError("the relay's table", this.#directory, cause);
    }
    await relayClose(id);
  }

  #file(id: string): string {
    return path.join(this.#directory, `out-${id}`);
  }
}
