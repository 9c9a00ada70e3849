// Reads a file that a job file sources, as far as its name is known at the submission.
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { textOf } from '../../../common/base/byte-text.ts';
import type { Variables } from '../sweeps/surroundings.ts';

const MAX_BYTES = 2 ** 20;

/** @param word the byte string after `.` or `source` */
export function sourcedFile(word: string, cwd: string, env: Variables): string | undefined {
  const name = textOf(word)
    .replace(/^~(?=\/)/, '$HOME')
    .replaceAll(/\$(?:(\w+)|\{(\w+)\})|["']/g, (text, bare?: string, braced?: string) =>
      text.startsWith('$') ? (env[bare ?? braced ?? ''] ?? text) : '',
    );
  try {
    const file = path.resolve(cwd, name);
    const stats = statSync(file);
    return stats.isFile() && stats.size <= MAX_BYTES ? readFileSync(file, 'latin1') : undefined;
  } catch {
    return undefined;
  }
}
