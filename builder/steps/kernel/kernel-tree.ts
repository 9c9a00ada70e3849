// Finds the modules in a kernel build tree.
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';

/** Lists the built modules in modules.order, relative to the tree. Its entries end in `.o` since 6.2, `.ko` before. */
export async function treeModules(tree: string): Promise<string[]> {
  const order = path.join(tree, 'modules.order');
  if (!existsSync(order)) return [];
  return (await readFile(order, 'utf8'))
    .split('\n')
    .map((line) =>
      line
        .trim()
        .replace(/^kernel\//, '')
        .replace(/\.o$/, '.ko'),
    )
    .filter((line) => line.endsWith('.ko') && !path.isAbsolute(line) && !line.split('/').includes('..'))
    .filter((line) => existsSync(path.join(tree, line)));
}
