// Attaches data disks to the nodes of a lab, and detects any write to them.

import { openTools } from '#builder/host/open-tools.ts';
import { makePcDisk, type PcDisk } from '../builder/pc-disk.ts';

export class NodeDisks implements AsyncDisposable {
  readonly #disks: ReadonlyMap<string, { readonly disk: PcDisk; readonly hash: string }>;

  private constructor(disks: ReadonlyMap<string, { readonly disk: PcDisk; readonly hash: string }>) {
    this.#disks = disks;
  }

  /** Creates one disk per node. */
  static async make(names: readonly string[]): Promise<NodeDisks> {
    const tools = await openTools('vm', { env: process.env, notice: () => {} });
    const disks = new Map<string, { readonly disk: PcDisk; readonly hash: string }>();
    for (const name of names) {
      const disk = await makePcDisk(tools);
      disks.set(name, { disk, hash: await disk.hash() });
    }
    return new NodeDisks(disks);
  }

  /** The options for `lab up`. */
  get options(): readonly string[] {
    return [...this.#disks].flatMap(([name, { disk }]) => ['--disk', `${name}=${disk.file}`]);
  }

  /** Returns the nodes whose disk has changed. */
  async changed(): Promise<readonly string[]> {
    const found: string[] = [];
    for (const [name, { disk, hash }] of this.#disks) if ((await disk.hash()) !== hash) found.push(name);
    return found;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { disk } of this.#disks.values()) await disk[Symbol.asyncDispose]();
  }
}
