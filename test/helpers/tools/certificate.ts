// Makes a certificate for the web server's tests.
import { generateKeyPairSync, sign, X509Certificate } from 'node:crypto';

/** Returns a self-signed X.509 certificate (RFC 5280, version 3) with a P-256 key, which browsers support. */
export function selfSigned(name: string): { cert: string; key: string } {
  const der = (tag: number, ...parts: Buffer[]) => {
    const body = Buffer.concat(parts);
    const length =
      body.length < 128
        ? [body.length]
        : body.length < 256
          ? [0x81, body.length]
          : [0x82, body.length >> 8, body.length & 255];
    return Buffer.concat([Buffer.of(tag, ...length), body]);
  };
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const algorithm = der(0x30, der(6, Buffer.of(42, 134, 72, 206, 61, 4, 3, 2)));
  const subject = der(0x30, der(0x31, der(0x30, der(6, Buffer.of(85, 4, 3)), der(12, Buffer.from(name)))));
  const validity = der(0x30, der(23, Buffer.from('200101000000Z')), der(24, Buffer.from('99991231235959Z')));
  const signed = der(
    0x30,
    der(0xa0, der(2, Buffer.of(2))),
    der(2, Buffer.of(1)),
    algorithm,
    subject,
    validity,
    subject,
    publicKey.export({ type: 'spki', format: 'der' }),
  );
  const cert = new X509Certificate(
    der(0x30, signed, algorithm, der(3, Buffer.of(0), sign('sha256', signed, privateKey))),
  );
  return { cert: cert.toString(), key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })) };
}
