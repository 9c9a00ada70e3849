// Flushes a file or a directory by its name.
import { open } from 'node:fs/promises';

export async function syncPath(name: string): Promise<void> {
  await using file = await open(name, 'r');
  await file.sync();
}
