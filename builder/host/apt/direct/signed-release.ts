// Fetches the signed index of a suite, InRelease, and verifies it as apt does.
import { readFile } from 'node:fs/promises';
import { type Key, readCleartextMessage, readKeys, verify } from 'openpgp';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { type AptSource, parseStanza } from '../../../formats/apt-sources.ts';
import { download, withoutPassword } from './download.ts';
import type { Waiting } from '../busy-server.ts';

const ARMOR = '-----BEGIN PGP PUBLIC KEY BLOCK-----';

/** apt's default for Acquire::Max-FutureTime. */
const MAX_FUTURE_MS = 10_000;
/** An index is signed within this time after its date. */
const MAX_SIGNING_MS = 86_400_000;

export interface Release {
  /** The SHA-256 of each file of the suite, by its path below dists/SUITE. */
  readonly hashes: ReadonlyMap<string, string>;
  /** The files are also available by their hashes, which an update of the mirror does not replace. */
  readonly hasByHash: boolean;
}

/** @throws PlumpError PLUMP_FETCH unless one of the source's keys has signed a current index of this suite. */
export async function signedRelease(source: AptSource, suite: string, waiting?: Waiting): Promise<Release> {
  const url = `${source.uri.replace(/\/$/, '')}/dists/${suite}/InRelease`;
  const refusal = (reason: string, hint: string) =>
    new PlumpError('PLUMP_FETCH', `${withoutPassword(url)} ${reason}`, { hint });
  const bytes = await download(url, waiting);
  if (bytes === undefined)
    throw refusal(
      'does not exist',
      "check the suite's name and the archive's address, which is that of the directory that contains dists/",
    );
  const text = await signedText(bytes.toString(), await keysOf(source.fields['Signed-By'] ?? ''));
  if (text === undefined)
    throw refusal(
      'has no valid signature',
      "check this machine's clock, or use another mirror; for an archive with a key of its own, set PLUMPOS_KEYRING to a file with that key",
    );
  const fields = parseStanza(text);
  if (fields['Codename'] !== suite && fields['Suite'] !== suite)
    throw refusal(`is the index of ${fields['Codename']}`, 'use another mirror');
  const checksDate = source.fields['Check-Date'] !== 'no';
  if (checksDate && Date.parse(fields['Date'] ?? '') > Date.now() + MAX_FUTURE_MS)
    throw refusal('is not valid yet', "check this machine's clock");
  if (checksDate && source.fields['Check-Valid-Until'] !== 'no' && Date.parse(fields['Valid-Until'] ?? '') < Date.now())
    throw refusal('has expired', "check this machine's clock, or use a mirror that is up to date");
  const rows = (fields['Sha256'] ?? '').matchAll(/^ *([0-9a-f]{64}) +\d+ +(\S+)$/gm);
  const hashes = new Map([...rows].map(([, hash = '', file = '']) => [file, hash]));
  return { hashes, hasByHash: fields['Acquire-By-Hash'] === 'yes' };
}

/** Returns only the text that a signature covers. Debian signs with several keys, of which one must be known. */
async function signedText(cleartextMessage: string, verificationKeys: Key[]): Promise<string | undefined> {
  try {
    const message = await readCleartextMessage({ cleartextMessage });
    // A slow clock is no forgery. The caller compares it with the date in the signed text.
    const signedMs = Date.parse(/^Date: (.*)/m.exec(message.getText())?.[1] ?? '') + MAX_SIGNING_MS;
    const date = new Date(Math.max(Date.now(), signedMs || 0));
    const { data, signatures } = await verify({ message, verificationKeys, date });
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
