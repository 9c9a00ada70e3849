// Decodes the parts of CRIU's images that a host checks before a restore: credentials, mounts and namespaces.
import { IMAGE_MAGIC } from './encode.ts';
import { imageEntries } from './entries.ts';
import { damagedImage, type Field, readFields } from './protobuf.ts';

/** The credentials of a thread in an image (creds.proto). */
export interface ImageRights {
  /** The real, effective, saved and file system IDs. */
  readonly uids: readonly number[];
  readonly gids: readonly number[];
  readonly groups: readonly number[];
  /** Whether any capability set is not empty. */
  readonly capable: boolean;
}

/** A mount in an image (mnt.proto). */
export interface ImageMount {
  /** CRIU's number for the file system type. */
  readonly kind: number;
  readonly path: string;
  /** The key of an external mount, which the restoring host supplies. CRIU creates mounts without a key itself. */
  readonly key: string | undefined;
}

/** The field numbers of core_entry.thread_core and thread_core_entry.creds. */
export const CORE = { thread: 5, rights: 10 } as const;
const UIDS = [1, 3, 5, 7];
const GIDS = [2, 4, 6, 8];
/** The inheritable, permitted, effective, bounding and (from CRIU 4.1 on) ambient sets. */
const CAPABILITIES = [9, 10, 11, 12, 19];
const GROUPS = 14;
/** `plugin` and `old` make CRIU ask a plugin for a mount or take it from the host. No job's dump has them. */
const MOUNT = { kind: 1, path: 7, plugin: 12, old: 13, key: 18 } as const;

/** Returns the credentials in a core-*.img. A zombie has none. */
export function rightsIn(image: Buffer): ImageRights[] {
  return imageEntries(image).flatMap((entry) =>
    nested(readFields(entry), CORE.thread)
      .flatMap((thread) => nested(thread, CORE.rights))
      .map((fields) => ({
        uids: numbers(fields, UIDS),
        gids: numbers(fields, GIDS),
        groups: numbers(fields, [GROUPS]),
        capable: numbers(fields, CAPABILITIES).some((part) => part !== 0),
      })),
  );
}

/** Returns the mounts in a mountpoints-*.img. */
export function mountsIn(image: Buffer): ImageMount[] {
  return imageEntries(image).map((entry) => {
    const fields = readFields(entry);
    const key = singleField(fields, MOUNT.key)?.bytes?.toString('latin1');
    if (singleField(fields, MOUNT.plugin) !== undefined || singleField(fields, MOUNT.old) !== undefined)
      throw damagedImage();
    return {
      kind: Number(singleField(fields, MOUNT.kind)?.value ?? 0),
      path: singleField(fields, MOUNT.path)?.bytes?.toString('latin1') ?? '',
      key: key === '' ? undefined : key,
    };
  });
}

/** The IDs of a task's pid, net, ipc, uts and mnt namespaces (task_kobj_ids_entry). A missing ID is 0. */
export type ImageNamespaces = readonly number[];

const NAMESPACES = [5, 6, 7, 8, 9];
const ROOT_IDS = 3;
/** inventory.img lacks the first of the two magic numbers that other images begin with. */
const FIRST_MAGIC = Buffer.alloc(4);
FIRST_MAGIC.writeUInt32LE(IMAGE_MAGIC);

/** Returns the namespaces in an ids-*.img. */
export function namespacesIn(image: Buffer): ImageNamespaces[] {
  return imageEntries(image).map((entry) => namespacesOf(readFields(entry)));
}

/** Returns the namespaces in inventory.img, which are those that the dumping CRIU ran in. */
export function rootNamespacesIn(image: Buffer): ImageNamespaces[] {
  return imageEntries(Buffer.concat([FIRST_MAGIC, image])).flatMap((entry) => {
    const ids = singleField(readFields(entry), ROOT_IDS)?.bytes;
    return ids ? [namespacesOf(readFields(ids))] : [];
  });
}

function namespacesOf(fields: readonly Field[]): ImageNamespaces {
  return NAMESPACES.map((number) => Number(singleField(fields, number)?.value ?? 0));
}

/**
 * Returns a field that may occur once. Duplicates and values above 32 bits are rejected: CRIU would use the last
 * duplicate and truncate the value, and so see something other than what was checked.
 */
function singleField(fields: readonly Field[], number: number): Field | undefined {
  const [first, duplicate] = fields.filter((field) => field.number === number);
  if (duplicate !== undefined || (first?.value ?? 0n) > 0xffff_ffffn) throw damagedImage();
  return first;
}

function nested(fields: readonly Field[], number: number): Field[][] {
  return fields.flatMap((field) => (field.number === number && field.bytes ? [readFields(field.bytes)] : []));
}

/** Returns the values of repeated integer fields, whether or not they are packed. */
function numbers(fields: readonly Field[], fieldNumbers: readonly number[]): number[] {
  return fields.flatMap((field) => {
    if (!fieldNumbers.includes(field.number)) return [];
    return field.bytes ? readPacked(field.bytes) : [Number(field.value)];
  });
}

function readPacked(bytes: Buffer): number[] {
  const out: number[] = [];
  let value = 0;
  let scale = 1;
  for (const byte of bytes) {
    value += (byte & 0x7f) * scale;
    scale *= 128;
    if (byte >= 0x80) continue;
    out.push(value);
    value = 0;
    scale = 1;
  }
  return out;
}
