// The file that makes a checkpoint exist. See "Checkpoints" in docs/internals/formats.md.
import { crc32 } from 'node:zlib';
import { PlumpError } from '../base/errors.ts';
import type { Checkpoint } from '../home/core/checkpoints/checkpoint-store.ts';

const VERSION = 1;

/** A file of a checkpoint. It holds the entries of an image stream, without the end marker. */
export interface Segment {
  readonly name: string;
  readonly bytes: number;
  readonly crc32: number;
}

export interface Manifest {
  readonly checkpoint: Checkpoint;
  /** Pieces of memory, oldest first. A later piece replaces an earlier one at the same address. */
  readonly pages: readonly Segment[];
  /** The shim's executable and CRIU's images. */
  readonly images: readonly Segment[];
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

/** The file has the job's options under the name `wish`. */
type StoredManifest = Omit<Manifest, 'checkpoint'> & {
  readonly checkpoint: Omit<Checkpoint, 'options'> & { readonly wish: Checkpoint['options'] };
};

export function encodeManifest({ checkpoint: { options, ...checkpoint }, ...segments }: Manifest): Buffer {
  const content: StoredManifest = { checkpoint: { ...checkpoint, wish: options }, ...segments };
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
  const { checkpoint: stored, ...segments } = content as StoredManifest;
  const { wish, ...checkpoint } = stored;
  return { checkpoint: { ...checkpoint, options: wish }, ...segments };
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
