// The operations on the directory of checkpoints. Tests replace it with a disk that can lose power between any two.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { mkdir, open, rename, rm, statfs } from 'node:fs/promises';
import path from 'node:path';
import { syncPath } from '../../system/linux/files/sync-path.ts';

/** Nothing is durable before `sync` of the file and `syncNames`. */
export interface Disk {
  readonly directory: string;
  /** The files with their sizes. */
  list(): ReadonlyMap<string, number>;
  readText(name: string): string;
  read(name: string): AsyncIterable<Uint8Array>;
  /** Appends to a file, and creates it if necessary. */
  append(name: string, bytes: Uint8Array): Promise<void>;
  sync(name: string): Promise<void>;
  syncNames(): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  remove(name: string): Promise<void>;
  space(): Promise<{ readonly freeBytes: number; readonly totalBytes: number }>;
}

const CHUNK_BYTES = 256 * 1024;

/** The directory is created with its first file, and only root can enter it. */
export function realDisk(directory: string): Disk {
  const at = (name: string) => path.join(directory, name);
  return {
    directory,
    list: () => new Map((existsSync(directory) ? readdirSync(directory) : []).map((n) => [n, statSync(at(n)).size])),
    readText: (name) => readFileSync(at(name), 'utf8'),
    read: (name) => readChunks(at(name)),
    async append(name, bytes) {
      if (!existsSync(directory)) await create(directory);
      await using file = await open(at(name), 'a', 0o600);
      await file.writeFile(bytes);
    },
    sync: (name) => syncPath(at(name)),
    syncNames: () => syncPath(directory),
    rename: (from, to) => rename(at(from), at(to)),
    remove: (name) => rm(at(name), { force: true }),
    async space() {
      const { bavail, blocks, bsize } = await statfs(existsSync(directory) ? directory : path.dirname(directory));
      return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
    },
  };
}

async function create(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await syncPath(path.dirname(directory));
}

/** A chunk is valid only until the next one is requested. */
async function* readChunks(name: string): AsyncGenerator<Uint8Array> {
  await using file = await open(name, 'r');
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  for (;;) {
    const { bytesRead } = await file.read(buffer, 0, CHUNK_BYTES);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
  }
}
