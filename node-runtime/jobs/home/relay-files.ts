// Writes the files that tell home's relay where each job is.
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { writeError } from '../../common/base/write-error.ts';
import type { RelayTable } from './core/home-deps.ts';
import type { Job } from '../job/core/job.ts';
import { guestPaths } from '../../common/model/job/guest-paths.ts';
import { withoutControls } from '../../common/base/controls.ts';
import { relayClose } from '../job/linux/relay-control.ts';
import { removeFile } from '../../system/linux/files/remove-file.ts';
import { replaceFile } from '../../system/linux/files/replace-file.ts';
import { endOf } from '../job/core/job-state.ts';
import { expectDeputy } from './linux/log-gate-client.ts';

/**
 * Each job has a one-line file, out-ID, which the relay reads for every new connection. After each change the relay
 * closes the job's connections, and the deputy reconnects according to the new line. The files are in RAM, so they are
 * written synchronously.
 */
export class RelayFiles implements RelayTable {
  readonly #directory: string;
  readonly #self: string;

  constructor(directory: string, self: string) {
    this.#directory = directory;
    this.#self = self;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  }

  /** Removes the entries of all other jobs. The previous agent may have been killed before it saw their deputies exit. */
  keepOnly(jobs: readonly Job[]): void {
    const kept = new Set(jobs.flatMap(({ id }) => [`out-${id}`, `warn-${id}`]));
    for (const name of readdirSync(this.#directory))
      if (/^(out|warn)-/.test(name) && !kept.has(name)) removeFile(path.join(this.#directory, name));
  }

  wait(job: Job): Promise<void> {
    return this.#put(job, 'wait');
  }

  expect({ spec, deputy }: Job): Promise<void> {
    return expectDeputy(spec.user.uid, deputy.pid);
  }

  connect(job: Job): Promise<void> {
    const { id, generation, host, token } = job;
    const here = `local ${guestPaths({ id, generation }).socket}`;
    return this.#put(job, host === this.#self ? here : `peer ${host} ${generation} ${token}`);
  }

  over(job: Job, status: number, text: string): Promise<void> {
    return this.#put(job, `over ${status} ${text.replace(/\s+/g, ' ')}`);
  }

  /** The relay gives the file's line to the deputy's next connection, and deletes the file. */
  async warn({ id }: Job, text: string): Promise<void> {
    replaceFile(this.#file(id, 'warn'), `${withoutControls(text)}\n`, 0o600);
    await relayClose(id);
  }

  async remove(job: Job): Promise<void> {
    const { id } = job;
    removeFile(this.#file(id));
    removeFile(this.#file(id, 'warn'));
    // A deputy that has reported success has closed its connection in order.
    if (endOf(job)?.status !== 0) await relayClose(id);
  }

  async #put({ id, spec, deputy }: Job, where: string): Promise<void> {
    const file = this.#file(id);
    // The relay accepts no connection for a job that has no file yet.
    const mayBeConnected = existsSync(file);
    try {
      replaceFile(file, `${spec.user.uid} ${deputy.token} ${where}\n`, 0o600);
    } catch (cause) {
      throw writeError("the relay's table", this.#directory, cause);
    }
    if (mayBeConnected) await relayClose(id);
  }

  #file(id: string, kind = 'out'): string {
    return path.join(this.#directory, `${kind}-${id}`);
  }
}
