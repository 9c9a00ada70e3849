// Takes regular files out of epoll sets. FUSE accepts them there, but the overlay of a trial restore does not.
import { bytesField, imageMessage } from './encode.ts';
import { findField, readFields, withField } from './protobuf.ts';
import { imageEntries, imageHead } from './entries.ts';

/** Field numbers in fdinfo.proto and eventpoll.proto. */
const FILE = { id: 2, epoll: 9 } as const;
const DESCRIPTOR = { file: 1, type: 3, number: 4 } as const;
const [WATCH, WATCHED_NUMBER] = [4, 2];
const REGULAR = 1n;

/** Returns a copy of files.img. @param tables the fdinfo-*.img of all tasks */
export function withoutPolledFiles(files: Buffer, tables: readonly Buffer[]): Buffer {
  const descriptors = tables.map(imageEntries);
  const entries = imageEntries(files).map((entry) => {
    const epoll = findField(entry, FILE.epoll)?.bytes;
    if (epoll === undefined) return entry;
    const isOwner = (table: Buffer[]) => table.some((one) => valueOf(one, DESCRIPTOR.file) === valueOf(entry, FILE.id));
    const regular = descriptors
      .filter(isOwner)
      .flat()
      .filter((one) => valueOf(one, DESCRIPTOR.type) === REGULAR);
    const numbers = new Set(regular.map((one) => valueOf(one, DESCRIPTOR.number)));
    const kept = readFields(epoll).flatMap(({ number, bytes, end }, index, all) =>
      number === WATCH && bytes && numbers.has(valueOf(bytes, WATCHED_NUMBER))
        ? []
        : [epoll.subarray(all[index - 1]?.end ?? 0, end)],
    );
    return withField(entry, FILE.epoll, bytesField(FILE.epoll, Buffer.concat(kept)));
  });
  return Buffer.concat([imageHead(files), ...entries.flatMap(imageMessage)]);
}

function valueOf(message: Buffer, number: number): bigint | undefined {
  return findField(message, number)?.value;
}
