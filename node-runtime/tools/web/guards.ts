// Decides which requests the web server answers: by Host, Origin and token. See docs/reference/security.md.
import { hash, timingSafeEqual, X509Certificate } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import os from 'node:os';

/** The headers of every response. The page can load only from this server, and no other page can embed it. */
export const SECURITY_HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join('; '),
  'cache-control': 'no-store',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
} as const;

/** A refusal at the HTTP level, with its own status. */
export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export class Guards {
  readonly #tokenHash: Buffer;
  readonly #names: ReadonlySet<string>;
  readonly #certificate: X509Certificate | undefined;

  /** @param listen the name or address that the user asked to listen on */
  constructor(token: string, listen: string, certificate: string | undefined) {
    const own = os.hostname();
    this.#tokenHash = hash('sha256', token, 'buffer');
    this.#names = new Set(['localhost', own, `${own}.local`, listen].map((name) => name.toLowerCase()));
    this.#certificate = certificate === undefined ? undefined : new X509Certificate(certificate);
  }

  /**
   * Refuses a request that another site made. DNS rebinding needs a name that its author controls, so addresses are
   * always accepted. The port is not checked, because an SSH tunnel changes it.
   */
  checkSite({ host = '', origin }: IncomingHttpHeaders): void {
    const [, bracketed, plain] = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::\d+)?$/.exec(host.toLowerCase()) ?? [];
    const name = bracketed ?? plain;
    if (name === undefined || !(isIP(name) !== 0 || this.#names.has(name) || this.#certificate?.checkHost(name)))
      throw new HttpError(
        403,
        'this server does not answer to that host name: use its address, or name it in --listen',
      );
    const own = `${this.#certificate === undefined ? 'http' : 'https'}://${host.toLowerCase()}`;
    if (origin !== undefined && origin !== own) throw new HttpError(403, 'requests from other sites are refused');
  }

  /** Only the Authorization header carries the token. A browser would send a cookie to every port of this host. */
  checkToken({ authorization = '' }: IncomingHttpHeaders): void {
    const given = /^Bearer (\S+)$/i.exec(authorization)?.[1] ?? '';
    if (!timingSafeEqual(hash('sha256', given, 'buffer'), this.#tokenHash))
      throw new HttpError(401, "the token is missing or wrong: open the address that 'plumpos web' printed");
  }
}
