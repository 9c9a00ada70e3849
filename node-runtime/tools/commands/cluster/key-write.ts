// `plumpos key write` makes a copy of a release's ISO whose nodes join this cluster by themselves.
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '../../../common/base/errors.ts';
import { writeError } from '../../../common/base/write-error.ts';
import { listedChecksum } from '../../../common/model/image/checksum-list.ts';
import { writeKeyIntoIso } from '../../../common/model/image/keyed-iso.ts';
import { encodeJoinCode } from '../../../common/model/join-code.ts';

/** The whole ISO is held in memory. */
const MAX_ISO_BYTES = 2 ** 30;

/** Only its owner can read the copy. It appears whole or not at all, and replaces no file. */
export async function writeKeyedCopy(iso: string, copy: string, secret: Uint8Array): Promise<void> {
  if (existsSync(copy))
    throw new PlumpError('PLUMP_INPUT', `${copy} exists already`, { hint: 'name a new file for the copy' });
  const stats = statSync(iso, { throwIfNoEntry: false });
  if (stats?.isFile() !== true) throw new PlumpError('PLUMP_IMAGE', `there is no file ${iso}`);
  if (stats.size > MAX_ISO_BYTES) throw new PlumpError('PLUMP_IMAGE', `${iso} is larger than the limit of 1 GiB`);
  const image = readFileSync(iso);
  checkWholeImage(iso, image);
  await writeKeyIntoIso(image, iso, encodeJoinCode(secret));
  const temporary = `${copy}.${process.pid}.part`;
  try {
    writeFileSync(temporary, image, { mode: 0o600, flag: 'wx', flush: true });
    renameSync(temporary, copy);
  } catch (cause) {
    rmSync(temporary, { force: true });
    throw writeError(path.basename(copy), path.dirname(copy), cause);
  }
}

/** The checksums inside an ISO cover only its files. The SHA256SUMS of its release also covers the boot sectors. */
function checkWholeImage(iso: string, image: Buffer): void {
  const list = path.join(path.dirname(iso), 'SHA256SUMS');
  const listed = existsSync(list) ? listedChecksum(readFileSync(list, 'latin1'), path.basename(iso)) : undefined;
  if (listed !== undefined && listed !== createHash('sha256').update(image).digest('hex'))
    throw new PlumpError('PLUMP_IMAGE', `${iso} is damaged: it does not match ${list}`, {
      hint: 'download both again, from the same release',
    });
}
