// Removes security labels from a thread's image. CRIU checks them even with `--lsm-profile none`.
import { CORE } from './decoded.ts';
import { bytesField, imageMessage } from './encode.ts';
import { imageEntries, imageHead } from './entries.ts';
import { findField, withField } from './protobuf.ts';

/** The field number of creds_entry.lsm_profile. */
const LABEL = 15;

/** Returns a copy of a core-*.img that has none of these labels. @throws PlumpError PLUMP_PROTOCOL */
export function withoutLabels(image: Buffer, labels: ReadonlySet<string>): Buffer {
  const without = (message: Buffer, [number = 0, ...rest]: readonly number[]): Buffer => {
    const inner = findField(message, number)?.bytes;
    if (inner === undefined) return message;
    if (rest.length > 0) return withField(message, number, bytesField(number, without(inner, rest)));
    return labels.has(inner.toString()) ? withField(message, number, Buffer.alloc(0)) : message;
  };
  const entries = imageEntries(image).map((entry) => without(entry, [CORE.thread, CORE.rights, LABEL]));
  return Buffer.concat([imageHead(image), ...entries.flatMap(imageMessage)]);
}
