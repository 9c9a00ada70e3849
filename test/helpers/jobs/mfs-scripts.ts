// Runs the scripts of test/fixtures/mfs as alice on a lab's head.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Ended, LabUnderTest } from '../lab/lab.ts';

export const mfsFixture = (name: string) => path.resolve(import.meta.dirname, '../../fixtures/mfs', name);

export function runMfsScript(lab: LabUnderTest, name: string, argument = ''): Promise<Ended> {
  return lab.as('head', 'alice', `set -- ${argument}\n${readFileSync(mfsFixture(name), 'utf8')}`);
}
