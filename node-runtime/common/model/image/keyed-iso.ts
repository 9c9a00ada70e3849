// Writes a cluster's key into an ISO that was built without one. Only the content of two files changes.
import { createHash } from 'node:crypto';
import { PlumpError } from '../../base/errors.ts';
import type { ImageConfig } from '../member/node-config.ts';
import { CONTENTS_FILE, contentsChecksum, decodeContents } from './iso-contents.ts';
import { openIso } from './iso.ts';

const CONFIG_FILE = 'plumpos/config.json';
/** A file takes a whole sector of the ISO anyway. */
const PADDED_CONFIG_BYTES = 2048;

/** Returns the text of plumpos/config.json with room for a key, which {@link writeKeyIntoIso} needs. */
export function withRoomForKey(config: string): string {
  return `${config.trimEnd().padEnd(PADDED_CONFIG_BYTES - 1)}\n`;
}

/**
 * Changes the bytes of an ISO. The boot loaders and the kernel stay as they are, so Secure Boot accepts the result.
 * @param name names the ISO in errors
 * @throws PlumpError PLUMP_IMAGE
 */
export async function writeKeyIntoIso(image: Buffer, name: string, code: string): Promise<void> {
  const refusal = (problem: string, hint?: string) =>
    new PlumpError('PLUMP_IMAGE', `${name} ${problem}`, hint === undefined ? {} : { hint });
  const iso = await openIso((offset, length) => Promise.resolve(image.subarray(offset, offset + length)));
  if (iso?.volume !== 'PLUMPOS') throw refusal('is not a PlumpOS image');
  if (image.length < iso.size) throw refusal(`is truncated: it should have ${iso.size} bytes`, 'download it again');
  const bytesOf = async (file: string) => {
    const { start = 0, length = 0 } = (await iso.locate(file)) ?? {};
    return image.subarray(start, start + length);
  };
  const config = await bytesOf(CONFIG_FILE);
  const contents = await bytesOf(CONTENTS_FILE);
  if (config.includes('"join":')) throw refusal('has a key already', 'use the plumpos.iso of a release');
  if (config.length !== PADDED_CONFIG_BYTES)
    throw refusal('has no room for a key', 'use the plumpos.iso of a newer release');
  const damaged = await findDamagedFile(contents, bytesOf);
  if (damaged !== undefined) throw refusal(`is damaged: ${damaged}`, 'download it again');
  const checksumAt = contents.indexOf(sha256(config));
  const keyed: ImageConfig = { ...(JSON.parse(config.toString()) as ImageConfig), join: code };
  config.write(withRoomForKey(JSON.stringify(keyed)));
  contents.write(sha256(config), checksumAt);
}

async function findDamagedFile(
  contents: Buffer,
  bytesOf: (file: string) => Promise<Buffer>,
): Promise<string | undefined> {
  try {
    const { files } = decodeContents(JSON.parse(contents.toString()), CONTENTS_FILE);
    for (const file of files)
      if ((await contentsChecksum(file.path, [await bytesOf(file.path)])) !== file.sha256) return file.path;
    return files.some((file) => file.path === CONFIG_FILE) ? undefined : CONTENTS_FILE;
  } catch {
    return CONTENTS_FILE;
  }
}

function sha256(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex');
}
