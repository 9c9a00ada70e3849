// A disk in memory that can lose power after any operation, and then keeps only what it must or all that it may.
import type { Disk } from '#runtime/policy/checkpoint/disk.ts';

interface File {
  bytes: Buffer;
  synced: Buffer;
}

/** Which of the changes that were not synced survive: those of names, and those of contents. */
export interface Survivors {
  readonly names: boolean;
  readonly contents: boolean;
}

export class MemoryDisk implements Disk {
  readonly directory = '/checkpoints';
  readonly files = new Map<string, File>();
  freeBytes = 2 ** 40;
  /** Is called after each change. */
  onChange: () => void = () => {};
  #syncedNames = new Map<string, File>();

  /** Returns the disk as the next boot would find it. */
  afterPowerCut({ names, contents }: Survivors): MemoryDisk {
    const disk = new MemoryDisk();
    const synced = this.#syncedNames;
    for (const [name, file] of names ? this.files : synced) {
      const bytes = contents ? file.bytes : file.synced;
      disk.files.set(name, { bytes, synced: bytes });
    }
    return disk;
  }

  list(): ReadonlyMap<string, number> {
    return new Map([...this.files].map(([name, { bytes }]) => [name, bytes.length]));
  }

  readText(name: string): string {
    return this.#file(name).bytes.toString();
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    yield this.#file(name).bytes;
  }

  async append(name: string, bytes: Uint8Array): Promise<void> {
    const file = this.files.get(name) ?? { bytes: Buffer.alloc(0), synced: Buffer.alloc(0) };
    file.bytes = Buffer.concat([file.bytes, bytes]);
    this.files.set(name, file);
    this.onChange();
  }

  async sync(name: string): Promise<void> {
    this.#file(name).synced = this.#file(name).bytes;
    this.onChange();
  }

  async syncNames(): Promise<void> {
    this.#syncedNames = new Map(this.files);
    this.onChange();
  }

  async rename(from: string, to: string): Promise<void> {
    this.files.set(to, this.#file(from));
    await this.remove(from);
  }

  async remove(name: string): Promise<void> {
    this.files.delete(name);
    this.onChange();
  }

  async space(): ReturnType<Disk['space']> {
    return { freeBytes: this.freeBytes, totalBytes: 2 ** 40 };
  }

  #file(name: string): File {
    const file = this.files.get(name);
    if (file === undefined) throw new Error(`ENOENT: ${name}`);
    return file;
  }
}
