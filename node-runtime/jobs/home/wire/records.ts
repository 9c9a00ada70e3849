// Reads the `key=value` records of a deputy's request.
import { PlumpError } from '../../../common/base/errors.ts';

export type Records = ReadonlyMap<string, readonly string[]>;

export function recordsOf(bytes: Buffer): Records {
  const records = new Map<string, string[]>();
  if (bytes.length > 0 && bytes.at(-1) !== 0) throw invalid('the last record is not terminated');
  for (let at = 0; at < bytes.length; ) {
    const end = bytes.indexOf(0, at);
    const equals = bytes.indexOf(0x3d, at);
    if (equals < 0 || equals > end || equals === at) throw invalid('a record without a key');
    const key = bytes.toString('latin1', at, equals);
    const values = records.get(key) ?? [];
    values.push(bytes.toString('latin1', equals + 1, end));
    records.set(key, values);
    at = end + 1;
  }
  return records;
}

export function optional(records: Records, key: string): string | undefined {
  const values = records.get(key);
  if (values !== undefined && values.length > 1) throw invalid(`duplicate key '${key}'`);
  return values?.[0];
}

export function required(records: Records, key: string): string {
  const value = optional(records, key);
  if (value === undefined) throw invalid(`missing key '${key}'`);
  return value;
}

export function number(records: Records, key: string, min: number, max: number): number | undefined {
  const text = optional(records, key);
  if (text === undefined) return undefined;
  const value = Number(text);
  if (!/^-?\d+$/.test(text) || value < min || value > max) throw invalid(`${key}=${text.slice(0, 40)}`);
  return value;
}

export function invalid(what: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `invalid request from the deputy: ${what}`);
}
