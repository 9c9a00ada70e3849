// Caches the results of slow set-up steps within a process. Tests in an emulated PC read them from the file in
// PLUMPOS_PREPARED, because even a lookup in the build cache takes half a minute there.
import { readFileSync, writeFileSync } from 'node:fs';

const file = process.env['PLUMPOS_PREPARED'];
const results = new Map<string, unknown>(file ? Object.entries(JSON.parse(readFileSync(file, 'utf8'))) : []);

/** @param make returns a value that JSON can represent */
export async function prepared<T>(name: string, make: () => Promise<T>): Promise<T> {
  if (!results.has(name)) results.set(name, make());
  return (await results.get(name)) as T;
}

/** Writes all results so far to a file for PLUMPOS_PREPARED. */
export async function writePrepared(target: string): Promise<void> {
  const entries = await Promise.all([...results].map(async ([name, result]) => [name, await result]));
  writeFileSync(target, JSON.stringify(Object.fromEntries(entries)));
}
