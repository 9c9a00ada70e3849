// Composable decoders that validate parsed JSON from outside the process.
import { PlumpError } from './errors.ts';

/**
 * Turns an untrusted value into a typed one, or throws PlumpError PLUMP_PROTOCOL. `where` is the path of the value, for
 * the error message.
 */
export type Decoder<T> = (value: unknown, where: string) => T;

/** The type that a decoder returns. */
export type Decoded<D> = D extends Decoder<infer T> ? T : never;

type Shape = Readonly<Record<string, Decoder<unknown>>>;
type OptionalKeys<S extends Shape> = { [K in keyof S]: undefined extends Decoded<S[K]> ? K : never }[keyof S];
type FromShape<S extends Shape> = {
  readonly [K in Exclude<keyof S, OptionalKeys<S>>]: Decoded<S[K]>;
} & { readonly [K in OptionalKeys<S>]?: Exclude<Decoded<S[K]>, undefined> };

/** The default length limit for strings. */
const MAX_TEXT = 4096;
const MAX_ITEMS = 65_536;

/** An object with exactly these fields; those made with {@link optional} may be missing. */
export function object<const S extends Shape>(shape: S): Decoder<FromShape<S>> {
  return (value, where) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) throw refuse(where, 'an object', value);
    for (const key of Object.keys(value))
      if (!Object.hasOwn(shape, key)) throw new PlumpError('PLUMP_PROTOCOL', `${where}: '${key}' is not known`);
    const out: Record<string, unknown> = {};
    for (const [key, decode] of Object.entries(shape)) {
      const decoded = decode((value as Record<string, unknown>)[key], `${where}.${key}`);
      if (decoded !== undefined) out[key] = decoded;
    }
    return out as FromShape<S>;
  };
}

/** An object with at least these fields. It is returned whole, so that fields of a newer sender pass through. */
export function having<T>(shape: { readonly [K in keyof T]?: Decoder<unknown> }): Decoder<T> {
  return (value, where) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) throw refuse(where, 'an object', value);
    for (const [key, decode] of Object.entries(shape as Shape))
      decode((value as Record<string, unknown>)[key], `${where}.${key}`);
    return value as T;
  };
}

/** A list of at most `max` items. */
export function list<T>(item: Decoder<T>, max = MAX_ITEMS): Decoder<readonly T[]> {
  return (value, where) => {
    if (!Array.isArray(value) || value.length > max) throw refuse(where, `a list of at most ${max}`, value);
    return value.map((element, index) => item(element, `${where}[${index}]`));
  };
}

/** A list with one decoder per item. Items that are optional may be missing at its end. */
export function tuple<const D extends readonly Decoder<unknown>[]>(
  ...decoders: D
): Decoder<{ readonly [K in keyof D]: Decoded<D[K]> }> {
  return (value, where) => {
    if (!Array.isArray(value) || value.length > decoders.length)
      throw refuse(where, `a list of ${decoders.length}`, value);
    const decoded = decoders.map((decode, index) => decode(value[index], `${where}[${index}]`));
    return decoded.slice(0, value.length) as unknown as { readonly [K in keyof D]: Decoded<D[K]> };
  };
}

/** Accepts only undefined and null. */
export const nothing: Decoder<undefined> = (value, where) => {
  if (value !== undefined && value !== null) throw refuse(where, 'nothing', value);
  return undefined;
};

/** A field that may be missing. */
export function optional<T>(decode: Decoder<T>): Decoder<T | undefined> {
  return (value, where) => (value === undefined ? undefined : decode(value, where));
}

/** A string. To check the whole string, `pattern` must be anchored. */
export function text({ max = MAX_TEXT, pattern }: { max?: number; pattern?: RegExp } = {}): Decoder<string> {
  return (value, where) => {
    if (typeof value !== 'string' || value.length > max)
      throw refuse(where, `a string of at most ${max} characters`, value);
    if (pattern !== undefined && !pattern.test(value)) throw refuse(where, `like ${pattern.source}`, value);
    return value;
  };
}

/**
 * A byte string without NUL, one latin1 character per byte. File names, arguments and environments need not be Unicode.
 */
export function bytes(max = 8 * 2 ** 20): Decoder<string> {
  return (value, where) => {
    if (typeof value !== 'string' || value.length > max) throw refuse(where, `at most ${max} bytes`, value);
    for (let i = 0; i < value.length; i++) {
      const code = value.charCodeAt(i);
      if (code === 0 || code > 255) throw refuse(where, 'bytes without NUL', value);
    }
    return value;
  };
}

/** An integer in an inclusive range. */
export function integer(min = 0, max: number = Number.MAX_SAFE_INTEGER): Decoder<number> {
  return (value, where) => {
    if (!Number.isSafeInteger(value) || (value as number) < min || (value as number) > max)
      throw refuse(where, `a whole number from ${min} to ${max}`, value);
    return value as number;
  };
}

/** A finite, non-negative number. */
export const amount: Decoder<number> = (value, where) => {
  if (typeof value !== 'number' || !Number.isFinite(value) || value < 0)
    throw refuse(where, 'a non-negative number', value);
  return value;
};

export const boolean: Decoder<boolean> = (value, where) => {
  if (typeof value !== 'boolean') throw refuse(where, 'true or false', value);
  return value;
};

/** One of the given strings. */
export function choice<const T extends string>(...choices: readonly T[]): Decoder<T> {
  return (value, where) => {
    if (!choices.includes(value as T)) throw refuse(where, `one of ${choices.join(', ')}`, value);
    return value as T;
  };
}

/** Tries the first decoder, and the second one if that fails. */
export function either<A, B>(first: Decoder<A>, second: Decoder<B>): Decoder<A | B> {
  return (value, where) => {
    try {
      return first(value, where);
    } catch {
      return second(value, where);
    }
  };
}

function refuse(where: string, wanted: string, value: unknown): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `${where} must be ${wanted}, not ${given(value)}`);
}

function given(value: unknown): string {
  if (value === undefined) return 'missing';
  if (value === null) return 'null';
  if (typeof value === 'string') return `'${value.slice(0, 40)}'`;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : typeof value;
}
