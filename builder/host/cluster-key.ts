// Reads and creates cluster.key, the file that contains the cluster's join code.
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { decodeJoinCode, encodeJoinCode, SECRET_BYTES } from '#runtime/common/model/join-code.ts';

/** A cluster's join code, and whether this call created it. */
export interface ClusterKey {
  readonly code: string;
  readonly isNew: boolean;
}

/**
 * Returns the join code in `file`, and creates the file if it is missing. An existing file is never modified.
 * @throws PlumpError PLUMP_KEY if the file is invalid or cannot be read or created. Messages never contain the code.
 */
export async function readOrCreateKey(file: string): Promise<ClusterKey> {
  const code = encodeJoinCode(randomBytes(SECRET_BYTES));
  try {
    await writeFile(file, `${code}\n`, { mode: 0o600, flag: 'wx' });
    return { code, isNew: true };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw unusableKeyError(file, error);
  }
  return { code: await readKey(file), isNew: false };
}

/**
 * Returns the join code in `file`, or undefined if the file does not exist.
 * @throws PlumpError PLUMP_KEY as {@link readOrCreateKey}
 */
export async function readKeyIfThere(file: string): Promise<string | undefined> {
  try {
    return await readKey(file);
  } catch (error) {
    if (((error as Error).cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') return undefined;
    throw error;
  }
}

async function readKey(file: string): Promise<string> {
  let text: string;
  try {
    text = (await readFile(file, 'utf8')).trim().split('\n')[0] ?? '';
  } catch (error) {
    throw unusableKeyError(file, error);
  }
  try {
    return encodeJoinCode(decodeJoinCode(text));
  } catch (cause) {
    throw new PlumpError('PLUMP_KEY', `${file} contains no valid join code: ${messageOf(cause)}`, {
      hint: "restore the cluster's key file, or run 'plumpos key new'; existing media cannot join with a new secret",
      cause,
    });
  }
}

function unusableKeyError(file: string, cause: unknown): PlumpError {
  return new PlumpError('PLUMP_KEY', `the cluster key ${file} cannot be used: ${messageOf(cause)}`, {
    hint: 'the user who runs the build needs access to it; --no-key builds without a key',
    cause,
  });
}
