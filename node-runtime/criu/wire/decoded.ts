import { IMAGE_MAGIC } from './encode.ts';
import { imageEntries } from './entries.ts';
import { damagedImage, type Field, readFields } from './protobuf.ts';

/** Rights of a thread, as an image says them (creds.proto). */
export interface ImageRights {
  /** Real, effective, saved, of the file system. */
  readonly uids: readonly number[];
  readonly gids: readonly number[];
  readonly groups: readonly number[];
  /** Has any capability of any kind. */
  readonly capable: boolean;
}

/** A mount, as an image says it (mnt.proto). */
export interface ImageMount {
  /** CRIU's number of the kind of file system. */
  readonly kind: number;
  readonly path: string;
  /** The name by which whoever restores hands it in; missing: CRIU makes it. */
  readonly key: string | undefined;
}

const CORE = { thread: 5, rights: 10 } as const;
const UIDS = [1, 3, 5, 7];
const GIDS = [2, 4, 6, 8];
const CAPABILITIES = [9, 10, 11, 12];
const GROUPS = 14;
/** Of what CRIU would ask a plugin for, or take from where it runs, none is honest. */
const MOUNT = { kind: 1, path: 7, plugin: 12, old: 13, key: 18 } as const;

/** Rights in a core-*.img; none where the thread has none of its own (a zombie). */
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

/** Mounts in a mountpoints-*.img. */
export function mountsIn(image: Buffer): ImageMount[] {
  return imageEntries(image).map((entry) => {
    const fields = readFields(entry);
    const key = only(fields, MOUNT.key)?.bytes?.toString('latin1');
    if (only(fields, MOUNT.plugin) !== undefined || only(fields, MOUNT.old) !== undefined) throw damagedImage();
    return {
      kind: Number(only(fields, MOUNT.kind)?.value ?? 0),
      path: only(fields, MOUNT.path)?.bytes?.toString('latin1') ?? '',
      key: key === '' ? undefined : key,
    };
  });
}

/** Numbers of a task's namespaces (pid, net, ipc, uts, mnt), as task_kobj_ids_entry says them; 0: none. */
export type ImageNamespaces = readonly number[];

const NAMESPACES = [5, 6, 7, 8, 9];
const ROOT_IDS = 3;
/** inventory.img has not the first of the two numbers that others begin with. */
const FIRST_MAGIC = Buffer.alloc(4);
FIRST_MAGIC.writeUInt32LE(IMAGE_MAGIC);

/** Namespaces in an ids-*.img. */
export function namespacesIn(image: Buffer): ImageNamespaces[] {
  return imageEntries(image).map((entry) => namespacesOf(readFields(entry)));
}

/** Namespaces in inventory.img: those that CRIU itself was in. */
export function rootNamespacesIn(image: Buffer): ImageNamespaces[] {
  return imageEntries(Buffer.concat([FIRST_MAGIC, image])).flatMap((entry) => {
    const ids = only(readFields(entry), ROOT_IDS)?.bytes;
    return ids ? [namespacesOf(readFields(ids))] : [];
  });
}

function namespacesOf(fields: readonly Field[]): ImageNamespaces {
  return NAMESPACES.map((number) => Number(only(fields, number)?.value ?? 0));
}

/** Of two with one number CRIU takes the last, and of a long one 32 bits: neither is in an honest image. */
function only(fields: readonly Field[], number: number): Field | undefined {
  const [one, more] = fields.filter((field) => field.number === number);
  if (more !== undefined || (one?.value ?? 0n) > 0xffff_ffffn) throw damagedImage();
  return one;
}

function nested(fields: readonly Field[], number: number): Field[][] {
  return fields.flatMap((field) => (field.number === number && field.bytes ? [readFields(field.bytes)] : []));
}

/** Repeated numbers stand one by one, or packed behind a length. */
function numbers(fields: readonly Field[], wanted: readonly number[]): number[] {
  return fields.flatMap((field) => {
    if (!wanted.includes(field.number)) return [];
    return field.bytes ? unpacked(field.bytes) : [Number(field.value)];
  });
}

function unpacked(bytes: Buffer): number[] {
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
