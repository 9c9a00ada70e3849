// Plans the steps that create the copies of deleted files and shared memory.
import type { Mapping } from '../../../common/model/job/mapping.ts';
import { type CopiedFile, directoryOf, isWritten, SHARED_MEMORY } from './copied-files.ts';
import { DELETED, type Descriptor, OPEN, type ProcessTree, writesThrough } from './process.ts';
import { callsOf, deputyCall, later, littleEndian, type Step, step } from './step.ts';
import { fileObstacle, type Surroundings } from './surroundings.ts';

/** A copied file, and the directory in which its copy is created. Without one, the copy is a memfd. */
export interface PlacedFile extends CopiedFile {
  readonly directory: string | undefined;
}

const NEW = 0;
const MFD_ALLOW_SEALING = 2;
const MAX_MEMFD_NAME = 249;
const F_ADD_SEALS = 1033;
const PERMISSIONS = 0o7777;
const SECOND_NS = 1_000_000_000n;
/** For the copy of a deleted file in whose directory the user cannot write. */
const SPARE_DIRECTORY = '/var/tmp/';

/** A file that cannot be copied is left out. It is no obstacle if the deputy forwards all of its descriptors. */
export function placeFiles(tree: ProcessTree, around: Surroundings): PlacedFile[] {
  const copied = around.files.filter((file) => fileObstacle(file, around) === undefined);
  return copied.map((file) => {
    const directory = directoryOf(file);
    // CRIU cannot restore a process that executes a memfd.
    if (tree.some(({ executable }) => executable === file.name)) return { ...file, directory: `${SHARED_MEMORY}/` };
    return {
      ...file,
      directory: directory !== undefined && around.denied.has(directory) ? SPARE_DIRECTORY : directory,
    };
  });
}

/** Each file has two slots (descriptor-steps.ts): one for reading and writing, and then one for reading. */
export class FileSteps {
  readonly #tree: ProcessTree;
  readonly #files: readonly PlacedFile[];
  readonly #directories: readonly string[];
  readonly #firstSlot: number;

  constructor(tree: ProcessTree, files: readonly PlacedFile[], directories: readonly string[], firstSlot: number) {
    this.#tree = tree;
    this.#files = files;
    this.#directories = directories;
    this.#firstSlot = firstSlot;
  }

  /** @param open returns the steps that open the descriptions of a file through this path */
  create(open: (descriptors: readonly Descriptor[], through: string) => Step[]): Step[] {
    const { pid } = this.#tree[0];
    return [
      ...this.#directories.map((directory) => callsOf(pid, `creating ${directory}`)('mkdir', directory, 0o700)),
      ...this.#files.flatMap((file) => this.#create(file, open)),
    ];
  }

  /** The descriptor from which this mapping is made, or undefined if its file is not copied. */
  slotFor(mapping: Mapping): number | undefined {
    const file = this.#files.find(({ mappings }) => mappings.includes(mapping));
    return file && this.#slotOf(file) + Number(!writesThrough(mapping));
  }

  /** A seal can forbid new mappings, so the last copy adds them once it has its memory. */
  seal(pid: number): Step[] {
    const sealed = this.#files.filter(({ seals }) => seals !== 0);
    return sealed.map((file) =>
      callsOf(pid, `sealing ${file.name}`)('fcntl', this.#slotOf(file), F_ADD_SEALS, file.seals),
    );
  }

  /** The job cannot reach home's /dev/shm, so the deputy removes the original entries during the hand-over. */
  removeNames(): Step[] {
    const { pid } = this.#tree[0];
    const files = this.#files.flatMap((file) => (file.path === undefined ? [] : deputyCall(pid, 'unlink', file.path)));
    return [...files, ...this.#directories.map((directory) => deputyCall(pid, 'rmdir', directory))].map(later);
  }

  #slotOf(file: PlacedFile): number {
    return this.#firstSlot + 2 * this.#files.indexOf(file);
  }

  #create(file: PlacedFile, open: (descriptors: readonly Descriptor[], through: string) => Step[]): Step[] {
    const [{ pid, start }, slot] = [this.#tree[0], this.#slotOf(file)];
    const what = `copying ${file.name}`;
    const call = callsOf(pid, what);
    const temporary = file.directory && `${file.directory}.plumpos-${pid}-${start}-${slot}`;
    const name = file.path ?? temporary;
    const through = `/proc/self/fd/${slot}`;
    const time = littleEndian(8, file.modifiedNs / SECOND_NS, file.modifiedNs % SECOND_NS);
    return [
      name === undefined
        ? call('memfd_create', memfdName(file), MFD_ALLOW_SEALING)
        : call('open', name, OPEN.readWrite | OPEN.create | OPEN.exclusive, 0o600),
      ...(temporary === undefined ? [] : [call('unlink', temporary)]),
      call('dup2', NEW, slot),
      call('close', NEW),
      call('open', through, OPEN.read),
      call('dup2', NEW, slot + 1),
      call('close', NEW),
      ...open(file.descriptors, through),
      step(what, 'fill', pid, file.source, file.device, file.inode, slot),
      call('fchmod', slot, file.mode & PERMISSIONS),
      call('utimensat', slot, 0, time + time),
      // A program cannot be executed while it is open for writing.
      ...(isWritten(file) || file.seals !== 0 ? [] : [call('close', slot)]),
    ];
  }
}

/** It keeps the end of the path, by which the guard recognises a library. */
function memfdName({ name }: CopiedFile): string {
  return name
    .replace(DELETED, '')
    .replace(/^\/memfd:/, '')
    .slice(-MAX_MEMFD_NAME);
}
