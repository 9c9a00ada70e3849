// Makes the CRIU that all machines of a native lab use.

import { createReadStream } from 'node:fs';
import { cp, mkdir, symlink } from 'node:fs/promises';
import path from 'node:path';
import { createZstdDecompress } from 'node:zlib';
import { execa } from 'execa';
import { messageOf } from '#runtime/common/base/errors.ts';
import { NEWER_CRIU_DIRECTORY } from '#runtime/common/model/criu-versions.ts';
import { hashFile } from '../../cache/hash-files.ts';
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
  try {
    const inputs = { files: await Promise.all([head, library, import.meta.filename].map(hashFile)) };
    const make = (out: string) => makeLayer(supplies, head, library, path.join(out, 'layer'));
    const { folder } = await supplies.cache.result('lab-criu', inputs, make);
    await cp(path.join(folder, 'layer'), layer, { recursive: true, verbatimSymlinks: true });
  } catch (error) {
    await mkdir(layer, { recursive: true });
    supplies.notice(
      `jobs cannot migrate in this lab, because it cannot take a newer CRIU from ${head}: ${messageOf(error)}`,
    );
  }
}

async function makeLayer(supplies: LabSupplies, head: string, library: string, layer: string): Promise<void> {
  const libraries = path.join(layer, 'usr/lib');
  await mkdir(libraries, { recursive: true });
  const input = createReadStream(head).pipe(createZstdDecompress());
  await execa('tar', ['--extract', '--directory', libraries, TREE], { input });
  const program = path.join(libraries, TREE, 'criu');
  await cp(library, path.join(libraries, TREE, 'lib', path.basename(library)));
  await supplies.image.run('patchelf', ['--add-needed', path.basename(library), program]);
  await mkdir(path.join(layer, 'usr/sbin'));
  await symlink(`../lib/${TREE}/criu`, path.join(layer, 'usr/sbin/criu'));
}
