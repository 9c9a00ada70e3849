// A file of home that a guest has open for appending, or as a SQLite database in WAL mode.
import { bytes, choice, type Decoded, object } from '../base/decoder.ts';

export const decodeSharedFile = object({ kind: choice('append', 'wal'), path: bytes(4096) });
export type SharedFile = Decoded<typeof decodeSharedFile>;

/** A host reports at most this many for each guest. */
export const MAX_SHARED_FILES = 16;
