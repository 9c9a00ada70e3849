// The counter from which all users of a head get the numbers of their sweeps and Slurm jobs.
import { open, rename } from 'node:fs/promises';
import path from 'node:path';
import { integer, object } from '../../common/base/decoder.ts';
import { SerialQueue } from '../../common/base/serial-queue.ts';
import { writeError } from '../../common/base/write-error.ts';
import { readState } from '../../system/linux/files/state-file.ts';

const VERSION = 1;
const decodeFile = object({ version: integer(VERSION, VERSION), next: integer(1) });

/** The numbers are unique across users, because they name output files in directories that users may share. */
export class NumberCounter {
  readonly #file: string;
  readonly #queue = new SerialQueue();

  constructor(file: string) {
    this.#file = file;
  }

  /** Returns the first number once a power cut cannot give it out again. @throws PlumpError */
  take(count: number): Promise<number> {
    return this.#queue.run(async () => {
      const first = readState(this.#file, decodeFile)?.next ?? 1;
      await this.#write(first + count).catch((cause: unknown) => {
        throw writeError('the next number', path.dirname(this.#file), cause);
      });
      return first;
    });
  }

  /** Unlike `writeDurably`, this does not block the agent while a sweep keeps the disk busy. */
  async #write(next: number): Promise<void> {
    await using file = await open(`${this.#file}.new`, 'w', 0o600);
    await file.writeFile(JSON.stringify({ version: VERSION, next }));
    await file.sync();
    await rename(`${this.#file}.new`, this.#file);
    await using directory = await open(path.dirname(this.#file), 'r');
    await directory.sync();
  }
}
