// Caches the result of each build step in a directory that is named after the hash of the step's inputs.
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { touch } from './touch.ts';

/** Everything that a result depends on. The inputs have names, so that a rebuild can report which ones changed. */
export type StepInputs = Readonly<Record<string, string | number | boolean | readonly string[]>>;

export interface StepResult {
  /** The directory that contains the result. Callers must not modify it. */
  readonly folder: string;
  /** Why the step had to run, or undefined for a cache hit. */
  readonly why: string | undefined;
}

/** Results are built in a temporary directory and then renamed, so the cache never contains a partial one. */
export class StepCache {
  readonly #root: string;
  readonly #enabled: boolean;

  constructor(cache: string, { use = true } = {}) {
    this.#root = path.join(cache, 'steps');
    this.#enabled = use;
  }

  /** Returns the result of a step. On a miss, or if the cache is disabled, `make` fills an empty directory. */
  async result(name: string, inputs: StepInputs, make: (folder: string) => Promise<void>): Promise<StepResult> {
    const folder = path.join(this.#root, `${name}-${hash('sha256', JSON.stringify(inputs)).slice(0, 20)}`);
    const isCached = existsSync(folder);
    if (isCached && this.#enabled) {
      await touch([folder]);
      return { folder, why: undefined };
    }
    const why = isCached ? '--no-cache' : await this.#whatChanged(name, inputs);
    await mkdir(this.#root, { recursive: true });
    const work = await mkdtemp(path.join(this.#root, '.work-'));
    try {
      await make(work);
      // Remove only a result that existed before. A concurrent build may be using one that appeared since.
      if (isCached) await rm(folder, { recursive: true, force: true });
      await rename(work, folder).catch(async (error: NodeJS.ErrnoException) => {
        // A concurrent build has stored the same result, which is just as good.
        if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error;
      });
    } finally {
      await rm(work, { recursive: true, force: true });
    }
    // The inputs can include the cluster secret.
    await writeFile(`${work}.json`, JSON.stringify(inputs), { mode: 0o600 });
    // A concurrent step of the same name must not read half of this file.
    await rename(`${work}.json`, path.join(this.#root, `${name}.json`));
    return { folder, why };
  }

  async #whatChanged(name: string, inputs: StepInputs): Promise<string> {
    const last = await readFile(path.join(this.#root, `${name}.json`), 'utf8').catch(() => undefined);
    if (last === undefined) return 'first time';
    const before = JSON.parse(last) as StepInputs;
    const keys = [...new Set([...Object.keys(before), ...Object.keys(inputs)])];
    const changed = keys.filter((key) => JSON.stringify(before[key]) !== JSON.stringify(inputs[key]));
    return changed.length === 0 ? 'evicted from the cache' : `changed: ${changed.join(', ')}`;
  }
}
