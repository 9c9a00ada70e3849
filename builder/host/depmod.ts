// Runs depmod and reads the module index that it writes.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { type ModuleIndex, readModuleIndex } from '../formats/modules-files.ts';
import type { Tools } from './tool-tree.ts';

/** Generates and reads modules.dep and the related files in `root`/lib/modules/`release`. */
export async function depmod(tools: Tools, root: string, release: string): Promise<ModuleIndex> {
  await tools.run('depmod', ['-b', root, release]);
  const read = (name: string) => readText(path.join(root, 'lib/modules', release, name));
  return readModuleIndex({
    dep: read('modules.dep'),
    softdep: read('modules.softdep'),
    builtin: read('modules.builtin'),
  });
}

/** Returns the text of a file, or an empty string if it cannot be read. */
export function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
