// Makes the CRIU that all machines of a native lab use.

import { createReadStream, existsSync } from 'node:fs';
import { cp, mkdir, symlink } from 'node:fs/promises';
import path from 'node:path';
import { createZstdDecompress } from 'node:zlib';
import { execa } from 'execa';
import { NEWER_CRIU_DIRECTORY } from '#runtime/model/criu-versions.ts';
import type { LabSupplies } from '../supplies.ts';

const TREE = `plumpos/${NEWER_CRIU_DIRECTORY}`;

/**
 * Writes a layer for a node's root, which guest/head-init also copies into a head. The machines run on this machine's
 * kernel, which can be newer than the image's, so the layer has the newer CRIU of a head's tree. That CRIU is linked
 * with `library`, which does without the capabilities that the machines lack.
 */
export async function writeCriuLayer(
  supplies: LabSupplies,
  head: string,
  library: string,
  layer: string,
): Promise<void> {
  const libraries = path.join(layer, 'usr/lib');
  await mkdir(libraries, { recursive: true });
  const input = createReadStream(head).pipe(createZstdDecompress());
  const { stderr } = await execa('tar', ['--extract', '--directory', libraries, TREE], { input, reject: false });
  const program = path.join(libraries, TREE, 'criu');
  if (!existsSync(program))
    return supplies.notice(`jobs cannot migrate in this lab, because ${head} has no newer CRIU: ${stderr}`);
  await cp(library, path.join(libraries, TREE, 'lib', path.basename(library)));
  await supplies.image.run('patchelf', ['--add-needed', path.basename(library), program]);
  await mkdir(path.join(layer, 'usr/sbin'));
  await symlink(`../lib/${TREE}/criu`, path.join(layer, 'usr/sbin/criu'));
}
