// Owns the directory of a lab that several stages use. The first of their tests starts the lab.
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { execa } from 'execa';

export class SharedLab implements AsyncDisposable {
  readonly #root: string;
  #current: { readonly name: string; readonly directory: string } | undefined;

  /** @param root the checkout */
  constructor(root: string) {
    this.#root = root;
  }

  /** Stops a lab of another name, and returns the variables for a stage that shares this one, or none. */
  async use(name: string | undefined): Promise<Readonly<Record<string, string>>> {
    if (this.#current?.name !== name) await this.stop();
    if (name === undefined) return {};
    this.#current ??= { name, directory: mkdtempSync(path.join(os.tmpdir(), 'plumpos-shared-')) };
    return { PLUMPOS_SHARED_LAB: path.join(this.#current.directory, 'lab') };
  }

  /** The next stage starts a new lab. */
  async stop(): Promise<void> {
    if (this.#current === undefined) return;
    const { directory } = this.#current;
    const lab = path.join(directory, 'lab');
    this.#current = undefined;
    if (existsSync(lab))
      await execa(path.join(this.#root, 'plumpos'), ['lab', 'down'], { env: { PLUMPOS_LAB: lab }, reject: false });
    rmSync(directory, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
