// Downloads a file of a Debian archive without apt. The code of this directory also runs on Node.js 18.
import { readFile } from 'node:fs/promises';
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { BusyServerError, type Waiting, whileBusy } from '../busy-server.ts';

const MAX_ATTEMPTS = 3;
const RETRY_MS = 1000;
const HEAD_TIMEOUT_MS = 5000;
const LOCAL_URL = /^(file|copy):(\/\/)?/;

let trustsSystem = false;

/**
 * Returns the content at an http, https, file or copy URL, or undefined if there is no such file.
 * @throws PlumpError PLUMP_FETCH if the archive cannot be reached.
 */
export async function download(url: string, waiting: Waiting = {}): Promise<Buffer | undefined> {
  if (LOCAL_URL.test(url)) return await readFile(decodeURI(url.replace(LOCAL_URL, ''))).catch(() => undefined);
  if (!/^https?:/i.test(url))
    throw new PlumpError('PLUMP_CONFIG', `a machine without apt cannot use the mirror ${withoutPassword(url)}`, {
      hint: 'name one whose URL starts with http:, https: or file:',
    });
  for (let attempt = 1; ; attempt++) {
    try {
      return await whileBusy(() => get(url, waiting.signal), waiting);
    } catch (error) {
      waiting.signal?.throwIfAborted();
      if (error instanceof BusyServerError) throw error;
      if (attempt < MAX_ATTEMPTS) {
        await sleep(attempt * RETRY_MS);
        continue;
      }
      // fetch() has the reason in the cause of its error.
      const reason = messageOf((error as Error).cause ?? error);
      throw new PlumpError('PLUMP_FETCH', `fetching ${withoutPassword(url)} failed: ${reason}`, {
        hint: /certificate (has expired|is not yet valid)/.test(reason)
          ? "check this machine's clock"
          : 'check the network connection, or name another archive with --mirror URL or PLUMPOS_MIRROR',
        cause: error,
      });
    }
  }
}

/** Asks a busy server again for its Retry-After, which apt does not report. */
export async function retryAfterAt(url: string): Promise<string | null> {
  const response = await request(url, 'HEAD', AbortSignal.timeout(HEAD_TIMEOUT_MS)).catch(() => undefined);
  return response?.headers.get('retry-after') ?? null;
}

export function withoutPassword(url: string): string {
  return url.replace(/\/\/[^/]*@/, '//');
}

async function get(url: string, signal: AbortSignal | undefined): Promise<Buffer | undefined> {
  const { status, statusText, ok, headers, content } = await request(url, 'GET', signal);
  if (status === 404) return undefined;
  if (status === 429 || status === 503)
    throw new BusyServerError(`${status} ${statusText}`, headers.get('retry-after'));
  if (!ok) throw new Error(`${status} ${statusText}`);
  return content;
}

type Answer = Pick<Response, 'status' | 'statusText' | 'ok' | 'headers'> & { readonly content: Buffer };

async function request(url: string, method: string, signal: AbortSignal | undefined): Promise<Answer> {
  const { username, password } = new URL(url);
  const credentials = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
  const authorization = username === '' ? {} : { authorization: `Basic ${credentials}` };
  // Older versions of Node.js lack these functions. They cannot use a proxy, and get the certificates from bootstrap.sh.
  if (!trustsSystem)
    (tls as Partial<typeof tls>).setDefaultCACertificates?.([
      ...tls.getCACertificates('system'),
      ...tls.getCACertificates(),
    ]);
  trustsSystem = true;
  const restoreProxy = (http as Partial<typeof http>).setGlobalProxyFromEnv?.();
  try {
    const response = await fetch(withoutPassword(url), { method, headers: authorization, signal: signal ?? null });
    const { status, statusText, ok, headers } = response;
    return { status, statusText, ok, headers, content: Buffer.from(await response.arrayBuffer()) };
  } finally {
    restoreProxy?.();
  }
}
