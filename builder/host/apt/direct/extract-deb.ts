// Unpacks a verified Debian package without dpkg.
import { link, mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { arMembers } from '../../../formats/ar.ts';
import { readTar } from '../../../formats/tarball.ts';
import { decompress } from './decompress.ts';

const DOCUMENTATION = /^usr\/share\/(doc|man|locale|info)\//;

/** Documentation is left out. Absolute links are made relative, so that they stay inside the directory. */
export async function extractDeb(deb: Buffer, name: string, directory: string): Promise<void> {
  const data = arMembers(deb).find((member) => member.name.startsWith('data.tar'));
  if (data === undefined) throw new PlumpError('PLUMP_PACKAGE', `${name} is not a Debian package`);
  for await (const item of readTar(Readable.from([await decompress(data.name, data.content)]), name)) {
    const { kind, mode, target = '', path: inside } = item.entry;
    if (kind === 'folder' || DOCUMENTATION.test(inside)) continue;
    const file = path.join(directory, inside);
    await mkdir(path.dirname(file), { recursive: true });
    await rm(file, { force: true });
    if (kind === 'file') await writeFile(file, item.content(), { mode: mode & 0o755 });
    else if (kind === 'hardlink') await link(path.join(directory, target), file);
    else await symlink(path.isAbsolute(target) ? path.relative(path.dirname(`/${inside}`), target) : target, file);
  }
}
