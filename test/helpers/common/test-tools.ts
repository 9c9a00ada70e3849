// Opens the unpacked Debian tools for tests.
import type { ToolSet } from '#builder/host/tool-sets.ts';
import { Tools } from '#builder/host/tool-tree.ts';
import { prepared } from './prepared.ts';

export async function testTools(set: ToolSet): Promise<Tools> {
  const { root, packages } = await prepared(`tools ${set}`, async () => {
    const { openTools } = await import('#builder/host/open-tools.ts');
    return await openTools(set, { env: process.env, notice: () => {} });
  });
  return new Tools(root, packages, false);
}
