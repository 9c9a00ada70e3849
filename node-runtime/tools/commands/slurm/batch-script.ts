// Reads and checks the script that sbatch submits.
import { createReadStream, existsSync } from 'node:fs';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { bytesOf } from '../../../common/base/byte-text.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { usage } from './getopt.ts';

/** Slurm's default limit. */
const MAX_BYTES = 4 * 2 ** 20;

export interface BatchScript {
  /** A byte string. */
  readonly text: string;
  /** The absolute path, or '' for stdin and --wrap. */
  readonly file: string;
  /** The default name of the job. */
  readonly name: string;
}

/** @param name is undefined for stdin @throws PlumpError PLUMP_USAGE */
export async function readScript(name: string | undefined, wrap: string | undefined, io: Io): Promise<BatchScript> {
  if (wrap !== undefined && name !== undefined) throw usage('Script arguments not permitted with --wrap option');
  if (wrap !== undefined) return { text: bytesOf(`#!/bin/sh\n${wrap}\n`), file: '', name: 'wrap' };
  const file = name === undefined ? '' : findScript(name, io);
  const text = await readAll(file === '' ? process.stdin : createReadStream(file), io.signal).catch(
    (error: unknown) => {
      throw usage(`Unable to open file ${name ?? 'stdin'}: ${messageOf(error)}`);
    },
  );
  const problem = problemOf(text);
  if (problem !== undefined) throw usage(problem);
  return { text, file, name: path.basename(name ?? 'sbatch') };
}

/** A plain name that is not in the working directory is searched in PATH. */
function findScript(name: string, { cwd, env }: Io): string {
  const directories = name.includes('/') ? [] : (env['PATH']?.split(':') ?? []);
  return [cwd, ...directories].map((each) => path.resolve(each, name)).find(existsSync) ?? path.resolve(cwd, name);
}

async function readAll(input: Readable, signal: AbortSignal): Promise<string> {
  signal.addEventListener('abort', () => input.destroy(signal.reason as Error), { once: true });
  let text = '';
  for await (const chunk of input.setEncoding('latin1')) if ((text += chunk as string).length > MAX_BYTES) break;
  return text;
}

function problemOf(text: string): string | undefined {
  if (text.trim() === '') return 'Batch script is empty!';
  if (text.length > MAX_BYTES) return `Batch script is larger than ${MAX_BYTES / 2 ** 20} MB`;
  if (/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/.test(text))
    return 'Batch script starts with a byte order mark; save it as UTF-8 without one';
  if (!text.startsWith('#!'))
    return 'This does not look like a batch script. The first line must start with #! followed by the path to an interpreter, such as #!/bin/sh';
  if (text.includes('\0')) return 'Batch script contains a NUL byte';
  return /\r\n|^[^\n]*\r/.test(text)
    ? 'Batch script contains DOS line breaks (\\r\\n) instead of UNIX line breaks (\\n)'
    : undefined;
}
