// Names the file of the users' installed software, and migrates it from the release 7.0.0-beta.2.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { writeDurably } from './durable.ts';
import { readText } from './read-text.ts';

const SOFTWARE_FILE = 'software.json';

/**
 * That release wrote the list over a head's install record, so this must run before the record is written.
 * @returns the name of the file
 */
export function migrateSoftwareFile(stateDirectory: string): string {
  const file = path.join(stateDirectory, SOFTWARE_FILE);
  const former = path.join(stateDirectory, 'installed.json');
  if (!existsSync(file) && readText(former).includes('"users":'))
    writeDurably(file, readFileSync(former, 'utf8'), 0o600);
  return SOFTWARE_FILE;
}
