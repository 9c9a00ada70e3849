// Recognises a tree's deleted files and shared memory among the descriptors and mappings of other processes.
import { readText } from '../../../system/linux/files/read-text.ts';
import { inodeOf, isSharedWritable, type Mapping } from '../../../common/model/job/mapping.ts';
import { fieldOf } from '../core/confinement.ts';
import { type CopiedFile, isWritten, needsCopy } from '../core/copied-files.ts';
import { MEMORY_FILE, OPEN } from '../core/process.ts';

/** Finds the uses that would notice a copy. That is so if anybody can write to the file, or if it has a name. */
export class CopiedFileIndex {
  readonly #byInode = new Map<string, CopiedFile[]>();

  /** On some file systems, /proc shows other inode numbers than stat(2). */
  constructor(files: readonly CopiedFile[]) {
    for (const file of files) {
      const shown = [...file.descriptors.map(({ info }) => fieldOf(info, 'ino')), ...file.mappings.map(inodeOf)];
      for (const inode of new Set([`${file.inode}`, ...shown]))
        this.#byInode.set(inode, [...(this.#byInode.get(inode) ?? []), file]);
    }
  }

  openAt(pid: number, fd: number, target: string): CopiedFile[] {
    if (this.#byInode.size === 0 || !needsCopy(target)) return [];
    const info = readText(`/proc/${pid}/fdinfo/${fd}`);
    const writes = (Number.parseInt(fieldOf(info, 'flags'), 8) & OPEN.accessMode) !== OPEN.read;
    return this.#noticed(target, fieldOf(info, 'ino'), writes);
  }

  mappedBy(mapping: Mapping): CopiedFile[] {
    return needsCopy(mapping.name) ? this.#noticed(mapping.name, inodeOf(mapping), isSharedWritable(mapping)) : [];
  }

  /** A hard link gives one file several names, so only the kind of file system must be the same. */
  #noticed(name: string, inode: string, writes: boolean): CopiedFile[] {
    const alike = (this.#byInode.get(inode) ?? []).filter((file) => placeOf(file.name) === placeOf(name));
    return alike.filter((file) => writes || isWritten(file) || file.path !== undefined);
  }
}

function placeOf(name: string): string {
  if (name.startsWith('/dev/shm/')) return 'shm';
  return MEMORY_FILE.test(name) ? 'kernel' : 'disk';
}
