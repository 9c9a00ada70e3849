// Creates or reads the web server's token, and reads its TLS certificate.
import { randomBytes } from 'node:crypto';
import { existsSync, linkSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { WebServerOptions } from './server.ts';

const TOKEN = /^[\w-]{22,256}$/;

/**
 * Returns a new random token or, with a file, the token that the file holds. A missing file is created.
 * @throws PlumpError PLUMP_INPUT if the file holds no token, or is not private to this user
 */
export function tokenFrom(file: string | undefined): string {
  const fresh = randomBytes(24).toString('base64url');
  if (file === undefined) return fresh;
  const [token, { uid, mode }] = orInputError(`cannot use the token file ${file}`, () => {
    if (!existsSync(file)) createWhole(file, `${fresh}\n`);
    return [readFileSync(file, 'utf8').trim(), statSync(file)] as const;
  });
  if (uid !== process.getuid?.() || (mode & 0o077) !== 0)
    throw new PlumpError('PLUMP_INPUT', `other users can access the token file ${file}`, {
      hint: 'it must belong to you and have mode 600',
    });
  if (TOKEN.test(token)) return token;
  throw new PlumpError('PLUMP_INPUT', `${file} holds no token of 22 to 256 letters, digits, - and _`, {
    hint: 'remove the file to get a new token',
  });
}

/** @throws PlumpError PLUMP_USAGE if only one file is given, or PLUMP_INPUT if they are no certificate and its key */
export function tlsFrom(certFile: string | undefined, keyFile: string | undefined): WebServerOptions['tls'] {
  if (certFile === undefined && keyFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined)
    throw new PlumpError('PLUMP_USAGE', 'plumpos web: --tls-cert and --tls-key must be given together');
  return orInputError(`cannot use the certificate ${certFile} with the key ${keyFile}`, () => {
    const tls = { cert: readFileSync(certFile, 'utf8'), key: readFileSync(keyFile, 'utf8') };
    if (tls.cert === '' || tls.key === '') throw new Error('a file is empty');
    createSecureContext(tls);
    return tls;
  });
}

/** Creates a private file that appears complete or not at all, and that replaces nothing. */
function createWhole(file: string, text: string): void {
  const draft = `${file}.${randomBytes(4).toString('hex')}`;
  try {
    writeFileSync(draft, text, { flag: 'wx', mode: 0o600, flush: true });
    linkSync(draft, file);
  } finally {
    rmSync(draft, { force: true });
  }
}

function orInputError<T>(what: string, action: () => T): T {
  try {
    return action();
  } catch (cause) {
    throw new PlumpError('PLUMP_INPUT', `${what}: ${messageOf(cause)}`, { cause });
  }
}
