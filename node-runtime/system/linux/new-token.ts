// Creates secret tokens. Each job needs several, so the random bytes are fetched for many at once.
import { randomBytes } from 'node:crypto';

const TOKEN_BYTES = 16;
const TOKENS_PER_FETCH = 64;

let unused: Buffer = Buffer.alloc(0);

/** Returns 32 unpredictable hexadecimal digits. */
export function newToken(): string {
  if (unused.length === 0) unused = randomBytes(TOKEN_BYTES * TOKENS_PER_FETCH);
  const token = unused.toString('hex', 0, TOKEN_BYTES);
  unused = unused.subarray(TOKEN_BYTES);
  return token;
}
