// Reads what a PlumpOS image says about itself, and verifies its checksums.
import { existsSync, readFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import path from 'node:path';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { hashFile } from '../cache/hash-files.ts';
import { listedChecksum } from '#runtime/common/model/image/checksum-list.ts';
import { type IsoImage, openIso } from '#runtime/common/model/image/iso.ts';
import {
  CONTENTS_FILE,
  contentsChecksum,
  decodeContents,
  type IsoContents,
} from '#runtime/common/model/image/iso-contents.ts';
import { parsePackageList } from '../formats/package-list.ts';
import { OUTPUTS } from '../plan/arch.ts';
import { readAt } from './read-at.ts';

const MAX_TEXT_BYTES = 4 * 2 ** 20;

/** What `plumpos inspect --json` prints. An image of release 7.0.0-alpha.1 has only the required fields. */
export interface Inspection extends Partial<Omit<IsoContents, 'files' | 'format'>> {
  readonly image: string;
  readonly version: string;
  readonly bytes: number;
  readonly kernels: IsoContents['kernels'];
  readonly addons: IsoContents['addons'];
  /** Whether the cluster key is inside. */
  readonly key: boolean;
  readonly rootShell: 'none' | 'open' | 'password';
  /** The number of files that were compared with the checksums inside the image. */
  readonly filesChecked: number;
  /** The checksum file beside the image with which the whole image was compared. */
  readonly checksumFile: string | null;
  /** What differs from its checksum. */
  readonly damaged: readonly string[];
}

/** `file` may be a USB stick or CD drive. @throws PlumpError PLUMP_IMAGE if it is no PlumpOS image, or is unreadable */
export async function inspectIso(file: string): Promise<Inspection> {
  const refuse = (problem: string) => new PlumpError('PLUMP_IMAGE', `${file} ${problem}`);
  try {
    await using handle = await open(file);
    const iso = await openIso(readAt(handle));
    if (iso === undefined) throw refuse('is not an ISO image');
    if (iso.volume !== 'PLUMPOS') throw refuse(`is not a PlumpOS image: its volume is ${JSON.stringify(iso.volume)}`);
    if ((await readAt(handle)(iso.size - 1, 1)).length === 0)
      throw refuse(`is truncated: it should have ${iso.size} bytes`);
    return await inspect(file, handle, iso);
  } catch (error) {
    if (error instanceof PlumpError && error.code === 'PLUMP_IMAGE') throw error;
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'EISDIR') throw refuse(code === 'ENOENT' ? 'does not exist' : 'is a directory');
    if (code === 'EACCES') throw refuse('is not readable by this user');
    // The message of a syntax error quotes the text, which may contain the cluster key.
    throw refuse(
      `is damaged: ${error instanceof SyntaxError ? 'its description is not valid JSON' : messageOf(error)}`,
    );
  }
}

async function inspect(file: string, handle: FileHandle, iso: IsoImage): Promise<Inspection> {
  const textOf = async (name: string) => (await iso.file(name, MAX_TEXT_BYTES))?.toString();
  const config = JSON.parse((await textOf('plumpos/config.json')) ?? '') as Readonly<Record<string, unknown>>;
  const described = await textOf(CONTENTS_FILE);
  const contents = described === undefined ? undefined : decodeContents(JSON.parse(described), CONTENTS_FILE);
  const { files = [], format: _format, ...facts } = contents ?? { format: 1, ...(await readMenu(textOf)) };
  const damaged: string[] = [];
  for (const { path: name, sha256 } of files) {
    const extent = await iso.locate(name);
    const found = extent && (await contentsChecksum(name, chunks(handle, extent.start, extent.length)));
    if (found !== sha256) damaged.push(name);
  }
  const beside = checksumBeside(file);
  if (beside !== undefined && beside.sha256 !== (await hashFile(file))) damaged.push(path.basename(file));
  return {
    image: String(config['image']),
    version: String(config['version']),
    bytes: iso.size,
    ...facts,
    key: config['join'] !== undefined,
    rootShell: config['rootShell'] === undefined ? 'none' : config['rootShell'] === 'open' ? 'open' : 'password',
    filesChecked: files.length,
    checksumFile: beside?.file ?? null,
    damaged,
  };
}

/** An image without contents.json names its kernels in the boot menu, and its add-ons in its copy of the list. */
async function readMenu(textOf: (name: string) => Promise<string | undefined>) {
  const lines = ((await textOf('isolinux/boot.msg')) ?? '').matchAll(/^ {2}(\S+) +Linux (\S+)/gm);
  const list = parsePackageList((await textOf('packages/list')) ?? '', 'packages/list');
  return {
    kernels: Array.from(lines, ([, name = '', release = '']) => ({ name, release })),
    addons: list.map(({ file }) => ({ file, packages: [] })),
    files: [] as IsoContents['files'],
  };
}

function checksumBeside(iso: string): { readonly file: string; readonly sha256: string } | undefined {
  const names = Object.values(OUTPUTS).find((output) => output.iso === path.basename(iso));
  const file = path.join(path.dirname(iso), names?.checksums ?? '');
  if (names === undefined || !existsSync(file)) return undefined;
  const sha256 = listedChecksum(readFileSync(file, 'latin1'), names.iso);
  return sha256 === undefined ? undefined : { file, sha256 };
}

async function* chunks(handle: FileHandle, start: number, length: number): AsyncGenerator<Uint8Array> {
  const CHUNK_BYTES = 2 ** 20;
  for (let offset = 0; offset < length; offset += CHUNK_BYTES)
    yield await readAt(handle)(start + offset, Math.min(CHUNK_BYTES, length - offset));
}
