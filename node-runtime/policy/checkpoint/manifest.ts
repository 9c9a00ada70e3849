// The file that makes a checkpoint exist. See "Checkpoints" in docs/internals/formats.md.
import { crc32 } from 'node:zlib';
import { PlumpError } from '../../common/base/errors.ts';
import type { Checkpoint } from '../../jobs/home/core/checkpoints/checkpoint-store.ts';

const VERSION = 1;

/** A file of a checkpoint. It holds the entries of an image stream, without the end marker. */
export interface Segment {
  readonly name: string;
  readonly bytes: number;
  readonly crc32: number;
}

/** One checkpoint with its files. */
export interface Snapshot {
  readonly checkpoint: Checkpoint;
  /** Pieces of memory, oldest first. A later piece replaces an earlier one at the same address. */
  readonly pages: readonly Segment[];
  /** The shim's executable and CRIU's images. */
  readonly images: readonly Segment[];
}

/** The previous checkpoint may share segments of memory with the newest. */
export interface Manifest extends Snapshot {
  readonly previous?: Snapshot | undefined;
}

/** The name tells the owner even if the content is damaged. */
export function manifestName(id: string, uid: number): string {
  return `${id}-${uid}.json`;
}

export function parseManifestName(name: string): { readonly id: string; readonly uid: number } | undefined {
  const [, id, uid] = /^([0-9a-f]{8})-(\d{1,10})\.json$/.exec(name) ?? [];
  return id === undefined ? undefined : { id, uid: Number(uid) };
}

export function segmentsOf({ pages, images }: Pick<Manifest, 'pages' | 'images'>): Segment[] {
  return [...pages, ...images];
}

/** The manifest's checkpoints, newest first. */
export function snapshotsOf({ previous, ...newest }: Manifest): Snapshot[] {
  return previous === undefined ? [newest] : [newest, previous];
}

/** The file has the job's options under the name `wish`. */
type StoredManifest = Pick<Manifest, 'pages' | 'images'> & {
  readonly previous?: StoredManifest;
  readonly checkpoint: Omit<Checkpoint, 'options'> & { readonly wish: Checkpoint['options'] };
};

function toStored({ checkpoint: { options, ...checkpoint }, previous, ...segments }: Manifest): StoredManifest {
  return {
    checkpoint: { ...checkpoint, wish: options },
    ...segments,
    ...(previous && { previous: toStored(previous) }),
  };
}

function fromStored({ checkpoint: { wish, ...checkpoint }, previous, ...segments }: StoredManifest): Manifest {
  return {
    checkpoint: { ...checkpoint, options: wish },
    ...segments,
    ...(previous && { previous: fromStored(previous) }),
  };
}

export function encodeManifest(manifest: Manifest): Buffer {
  const content = toStored(manifest);
  return Buffer.from(`${JSON.stringify({ version: VERSION, crc32: crc32(JSON.stringify(content)), content })}\n`);
}

/**
 * Only the agent can write the file, so its checksum takes the place of a decoder.
 * @throws PlumpError PLUMP_INPUT if it is damaged or has another version
 */
export function decodeManifest(text: string): Manifest {
  const { version, crc32: sum, content } = parse(text);
  if (typeof version === 'number' && version !== VERSION)
    throw new PlumpError('PLUMP_INPUT', `it has the format ${version}, and this PlumpOS reads the format ${VERSION}`);
  if (version !== VERSION || content === undefined || sum !== crc32(JSON.stringify(content))) throw damaged();
  return fromStored(content as StoredManifest);
}

function parse(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    throw damaged();
  }
}

function damaged(): PlumpError {
  return new PlumpError('PLUMP_INPUT', 'its manifest is damaged');
}
