// Chooses the directory of a head's programs, and makes them find their loader and libraries there.
import { accessSync, constants, existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { NEWER_CRIU_DIRECTORY } from '../../common/model/criu-versions.ts';
import { PROGRAM_TREE, USUAL_TREE, WRITABLE_TREE } from '../../system/linux/process/program-tree.ts';

/** The files that name the tree by its absolute path. */
const PROGRAMS = ['bin/*', `${NEWER_CRIU_DIRECTORY}/criu`];

/** An installed head keeps its directory. */
export function chooseTree(): string {
  if (existsSync(PROGRAM_TREE)) return PROGRAM_TREE;
  return isReadOnly(path.dirname(USUAL_TREE)) ? WRITABLE_TREE : USUAL_TREE;
}

/** Whether not even root can create files in this directory. */
export function isReadOnly(directory: string): boolean {
  try {
    accessSync(directory, constants.W_OK);
    return false;
  } catch (error) {
    return ['EROFS', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '');
  }
}

/** Adapts the programs of a staged tree, which are built for /usr/lib/plumpos, to the directory that it will be in. */
export function relocateTree(staged: string, target: string): void {
  if (target !== WRITABLE_TREE) return;
  for (const name of globSync(PROGRAMS, { cwd: staged })) {
    const file = path.join(staged, name);
    const bytes = readFileSync(file);
    for (let at = bytes.indexOf(USUAL_TREE); at >= 0; at = bytes.indexOf(USUAL_TREE, at)) bytes.write(target, at);
    writeFileSync(file, bytes);
  }
}
