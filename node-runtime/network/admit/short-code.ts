// The short code that a node without a key shows on its screen, such as K7Q-3FM-9XA.
import { randomBytes } from 'node:crypto';
import { PlumpError } from '../../common/base/errors.ts';

/** Crockford's base 32, as in a join code. */
const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const LOOKALIKES: Readonly<Record<string, string>> = { O: '0', I: '1', L: '1' };
const DIGITS = 9;

/** A code, split into its two parts. */
export interface ShortCode {
  /** The first three characters. They are public and select the node, so that no other node sees an attempt. */
  readonly tag: string;
  /** The other six characters as a number of 30 bits, which is the password of the key exchange. */
  readonly pin: number;
}

/** Returns a random code as it is displayed. */
export function newShortCode(): string {
  const characters = Array.from(randomBytes(DIGITS), (byte) => ALPHABET[byte % ALPHABET.length]).join('');
  return characters.replace(/(...)(?!$)/g, '$1-');
}

/**
 * Reads a typed code. Case, spaces and dashes are ignored; O is read as 0, and I and L as 1.
 * @throws PlumpError PLUMP_USAGE
 */
export function parseShortCode(typed: string): ShortCode {
  const characters = Array.from(typed.toUpperCase().replace(/[\s\-\u2010-\u2015]/g, ''), (c) => LOOKALIKES[c] ?? c);
  const digits = characters.map((character) => ALPHABET.indexOf(character));
  if (digits.length !== DIGITS || digits.includes(-1))
    throw new PlumpError('PLUMP_USAGE', `a node's code has ${DIGITS} letters and digits, such as K7Q-3FM-9XA`, {
      hint: "it is on the node's screen, and is not the long join code",
    });
  return { tag: characters.slice(0, 3).join(''), pin: digits.slice(3).reduce((pin, digit) => pin * 32 + digit, 0) };
}
