// Fetches the signed index of a suite, InRelease, and verifies it as apt does.
import { readFile } from 'node:fs/promises';
import { type Key, readCleartextMessage, readKeys, verify } from 'openpgp';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { type AptSource, parseStanza } from '../../../formats/apt-sources.ts';
import { download, withoutPassword } from './download.ts';

const ARMOR = '-----BEGIN PGP PUBLIC KEY BLOCK-----';

/** The SHA-256 of each file of a suite, by its path below dists/SUITE. */
export type ReleaseHashes = ReadonlyMap<string, string>;

/** @throws PlumpError PLUMP_FETCH unless one of the source's keys has signed a current index of this suite. */
export async function signedRelease(source: AptSource, suite: string, signal?: AbortSignal): Promise<ReleaseHashes> {
  const url = `${source.uri.replace(/\/$/, '')}/dists/${suite}/InRelease`;
  const refusal = (reason: string, hint: string) =>
    new PlumpError('PLUMP_FETCH', `${withoutPassword(url)} ${reason}`, { hint });
  const bytes = await download(url, signal);
  if (bytes === undefined)
    throw refusal(
      'does not exist',
      "check the suite's name and the archive's address, which is that of the directory that contains dists/",
    );
  const text = await signedText(bytes.toString(), await keysOf(source.fields['Signed-By'] ?? ''));
  if (text === undefined)
    throw refusal(
      'has no valid signature',
      'use another mirror; for an archive with a key of its own, set PLUMPOS_KEYRING to a file with that key',
    );
  const fields = parseStanza(text);
  if (fields['Codename'] !== suite && fields['Suite'] !== suite)
    throw refusal(`is the index of ${fields['Codename']}`, 'use another mirror');
  if (source.fields['Check-Valid-Until'] !== 'no' && Date.parse(fields['Valid-Until'] ?? '') < Date.now())
    throw refusal('has expired', "check this machine's clock, or use a mirror that is up to date");
  const rows = (fields['Sha256'] ?? '').matchAll(/^ *([0-9a-f]{64}) +\d+ +(\S+)$/gm);
  return new Map([...rows].map(([, hash = '', file = '']) => [file, hash]));
}

/** Returns only the text that a signature covers. Debian signs with several keys, of which one must be known. */
async function signedText(cleartextMessage: string, verificationKeys: Key[]): Promise<string | undefined> {
  try {
    const message = await readCleartextMessage({ cleartextMessage });
    const { data, signatures } = await verify({ message, verificationKeys });
    await Promise.any(signatures.map(({ verified }) => verified));
    return data;
  } catch {
    return undefined;
  }
}

/** @param signedBy inline keys, or the paths of keyrings */
async function keysOf(signedBy: string): Promise<Key[]> {
  if (signedBy.includes(ARMOR)) return await readKeys({ armoredKeys: signedBy.replace(/^ +(\.$)?/gm, '') });
  const files = signedBy.split(/[\s,]+/).filter((word) => word.startsWith('/'));
  return (await Promise.all(files.map(readKeyring))).flat();
}

async function readKeyring(file: string): Promise<Key[]> {
  try {
    const bytes = await readFile(file);
    return await (bytes.includes(ARMOR)
      ? readKeys({ armoredKeys: bytes.toString() })
      : readKeys({ binaryKeys: bytes }));
  } catch (cause) {
    throw new PlumpError('PLUMP_CONFIG', `the keyring ${file} cannot be read: ${messageOf(cause)}`, { cause });
  }
}
