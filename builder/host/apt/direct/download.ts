// Downloads a file of a Debian archive without apt. The code of this directory also runs on Node.js 18.
import { readFile } from 'node:fs/promises';
import http from 'node:http';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';

const MAX_ATTEMPTS = 3;
const LOCAL_URL = /^(file|copy):(\/\/)?/;

/**
 * Returns the content at an http, https, file or copy URL, or undefined if there is no such file.
 * @throws PlumpError PLUMP_FETCH if the archive cannot be reached.
 */
export async function download(url: string, signal?: AbortSignal): Promise<Buffer | undefined> {
  if (LOCAL_URL.test(url)) return await readFile(decodeURI(url.replace(LOCAL_URL, ''))).catch(() => undefined);
  if (!/^https?:/i.test(url))
    throw new PlumpError('PLUMP_CONFIG', `a machine without apt cannot use the mirror ${withoutPassword(url)}`, {
      hint: 'name one whose URL starts with http:, https: or file:',
    });
  for (let attempt = 1; ; attempt++) {
    try {
      return await get(url, signal);
    } catch (error) {
      signal?.throwIfAborted();
      if (attempt < MAX_ATTEMPTS) continue;
      // fetch() has the reason in the cause of its error.
      const reason = messageOf((error as Error).cause ?? error);
      throw new PlumpError('PLUMP_FETCH', `fetching ${withoutPassword(url)} failed: ${reason}`, {
        hint: 'check the network connection, or name another archive with --mirror URL or PLUMPOS_MIRROR',
        cause: error,
      });
    }
  }
}

export function withoutPassword(url: string): string {
  return url.replace(/\/\/[^/]*@/, '//');
}

async function get(url: string, signal: AbortSignal | undefined): Promise<Buffer | undefined> {
  const { username, password } = new URL(url);
  const credentials = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
  const headers = username === '' ? {} : { authorization: `Basic ${credentials}` };
  // Older versions of Node.js lack this function, and so cannot use a proxy.
  const restoreProxy = (http as Partial<typeof http>).setGlobalProxyFromEnv?.();
  try {
    const response = await fetch(withoutPassword(url), { headers, signal: signal ?? null });
    const content = Buffer.from(await response.arrayBuffer());
    if (response.status === 404) return undefined;
    if (!response.ok) throw new Error(`${response.status} ${response.statusText}`);
    return content;
  } finally {
    restoreProxy?.();
  }
}
