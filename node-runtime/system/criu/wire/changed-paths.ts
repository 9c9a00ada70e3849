// Lists the paths that CRIU creates, removes or opens for writing when it restores a job.
import path from 'node:path';
import { imageEntries } from './entries.ts';
import { type Field, readFields } from './protobuf.ts';

/** Field numbers in fdinfo.proto, regfile.proto, sk-unix.proto, mm.proto and vma.proto. */
const FILE = { id: 2, regular: 3, unixSocket: 16 } as const;
const REGULAR = { flags: 2, name: 6 } as const;
const SOCKET = { name: 11, directory: 14 } as const;
const MAPPINGS = 14;
const MAPPING = { file: 4, openFlags: 10 } as const;
const ACCESS_MODE = 3n;

/**
 * Returns the absolute paths (latin1) of the files that are open or mapped for writing, and of the bound Unix sockets.
 * @param files files.img
 * @param memories the mm-PID.img of all tasks
 */
export function changedPaths(files: Buffer, memories: readonly Buffer[]): string[] {
  const mapped = new Set(memories.flatMap(imageEntries).flatMap(writablyMapped));
  return imageEntries(files).flatMap((entry) => {
    const fields = readFields(entry);
    const [regular, socket] = [nested(fields, FILE.regular), nested(fields, FILE.unixSocket)];
    if (isWritable(regular, REGULAR.flags) || mapped.has(find(fields, FILE.id)?.value ?? -1n))
      return textOf(regular, REGULAR.name);
    const name = textOf(socket, SOCKET.name);
    return name === '' ? [] : path.resolve('/', textOf(socket, SOCKET.directory), name);
  });
}

function writablyMapped(memory: Buffer): bigint[] {
  return readFields(memory).flatMap(({ number, bytes }) => {
    const mapping = number === MAPPINGS && bytes ? readFields(bytes) : [];
    return isWritable(mapping, MAPPING.openFlags) ? (find(mapping, MAPPING.file)?.value ?? []) : [];
  });
}

function isWritable(fields: readonly Field[], flags: number): boolean {
  return ((find(fields, flags)?.value ?? 0n) & ACCESS_MODE) !== 0n;
}

/** A name ends at its first NUL, so that of an abstract socket is empty. */
function textOf(fields: readonly Field[], number: number): string {
  return find(fields, number)?.bytes?.toString('latin1').split('\0')[0] ?? '';
}

function nested(fields: readonly Field[], number: number): Field[] {
  return readFields(find(fields, number)?.bytes ?? Buffer.alloc(0));
}

function find(fields: readonly Field[], number: number): Field | undefined {
  return fields.find((field) => field.number === number);
}
