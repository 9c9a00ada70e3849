// Signs and verifies SSDP messages with HMAC-SHA-256.
import { createHmac, timingSafeEqual } from 'node:crypto';

const LINE = 'X-PLUMP-SIG: ';
const DIGITS = 43;
/** The length of the fixed end of a message: the header name, 32 bytes in base64url, CRLF and the empty line. */
const TAIL = LINE.length + DIGITS + 4;

/** Returns true if the message ends with a signature header. This test is cheap, so it runs first. */
export function looksSigned(message: Buffer): boolean {
  const at = message.length - TAIL;
  return (
    at >= 2 &&
    message.toString('latin1', at - 2, at + LINE.length) === `\r\n${LINE}` &&
    message.toString('latin1', message.length - 4) === '\r\n\r\n'
  );
}

/**
 * Appends an HMAC-SHA-256 of all preceding bytes. The signature is the last header, so that a receiver finds it at a
 * fixed offset and need not search untrusted input.
 * @param message must end with the empty line
 */
export function sign(message: Buffer, key: Buffer): Buffer {
  const body = message.subarray(0, -2);
  return Buffer.concat([body, Buffer.from(`${LINE}${mac(body, key).toString('base64url')}\r\n\r\n`, 'latin1')]);
}

/** Returns true if the message was signed with this key and has not been changed. */
export function isSignedWith(message: Buffer, key: Buffer): boolean {
  if (!looksSigned(message)) return false;
  const body = message.subarray(0, message.length - TAIL);
  const digits = message.toString('latin1', body.length + LINE.length, message.length - 4);
  const given = Buffer.from(digits, 'base64url');
  // Base64 decoding is lenient. Re-encoding ensures that each signature has only one accepted spelling.
  return given.length === 32 && given.toString('base64url') === digits && timingSafeEqual(mac(body, key), given);
}

function mac(body: Buffer, key: Buffer): Buffer {
  return createHmac('sha256', key).update(body).digest();
}
