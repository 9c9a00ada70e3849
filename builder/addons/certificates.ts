// Generates the trust stores that the install scripts of ca-certificates and ca-certificates-java would create.
import { createHash, X509Certificate } from 'node:crypto';

/** The certificates of ca-certificates, each in a PEM file. */
export const CERTIFICATE_FILE = /^usr\/share\/ca-certificates\/.*\.crt$/;

/**
 * Returns the content of each trust store by its path.
 * @param certificates the PEM text of each certificate
 * @param packages the names of the add-on's packages
 */
export function trustStores(certificates: readonly string[], packages: readonly string[]): Map<string, Buffer> {
  const stores = new Map<string, Buffer>();
  if (!packages.includes('ca-certificates')) return stores;
  stores.set('etc/ssl/certs/ca-certificates.crt', Buffer.from(certificates.map((pem) => `${pem.trim()}\n`).join('')));
  if (packages.includes('ca-certificates-java')) stores.set('etc/ssl/certs/java/cacerts', javaKeyStore(certificates));
  return stores;
}

/** Writes version 2 of the JKS format, which OpenJDK's sun.security.provider.JavaKeyStore describes. */
function javaKeyStore(certificates: readonly string[]): Buffer {
  const number = (value: number, bytes: number) => Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');
  const text = (value: string) => Buffer.concat([number(value.length, 2), Buffer.from(value)]);
  const entries = certificates.flatMap((pem, i) => {
    const { raw } = new X509Certificate(pem);
    // The type 2 is a trusted certificate. Its alias and creation time follow.
    return [number(2, 4), text(`debian:${i}`), number(0, 8), text('X.509'), number(raw.length, 4), raw];
  });
  const body = Buffer.concat([number(0xfeedfeed, 4), number(2, 4), number(certificates.length, 4), ...entries]);
  const password = Buffer.from('changeit', 'utf16le').swap16();
  return Buffer.concat([body, createHash('sha1').update(password).update('Mighty Aphrodite').update(body).digest()]);
}
