// The directories whose FUSE or network mounts a user's jobs get, as the local HTTP API has them.
import { type Decoded, list, object, optional, text } from '../../base/decoder.ts';

export const MAX_LISTED = 64;

export const decodeDirectories = list(text({ max: 4096, pattern: /^\/[^\0]*$/ }), MAX_LISTED);

/** The body of `POST /v1/mounts`. */
export const decodeMountsChange = object({ add: optional(decodeDirectories), remove: optional(decodeDirectories) });
export type MountsChange = Decoded<typeof decodeMountsChange>;
