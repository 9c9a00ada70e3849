// Declares the tests of many files in one worker. Those files get this module when they import ava.
import { createRequire, registerHooks } from 'node:module';
import path from 'node:path';
import test, { type Implementation } from 'ava';

const root = path.resolve(import.meta.dirname, '../../..');
let prefix = '';
let testCount = 0;

/** The tests run one at a time, so that one that computes does not delay the timers of another. */
function declare(title: string, run: Implementation<[]>): void {
  testCount++;
  test.serial(`${prefix} › ${title}`, run);
}

/** @public */
// oxlint-disable-next-line import/no-default-export -- It stands in for ava's default export.
export default Object.assign(declare, { serial: declare });

/** Loads one group of the files that builder/testing/merged-files.ts has chosen. */
export function declareMergedTests(group: number): void {
  const groups = JSON.parse(process.env['PLUMPOS_MERGED'] ?? '[]') as string[][];
  registerHooks({ resolve: (name, context, next) => next(name === 'ava' ? import.meta.url : name, context) });
  for (const file of groups[group] ?? []) {
    prefix = file.replace(/^test\/\w+\/|\.test\.ts$/g, '').replaceAll('/', ' › ');
    testCount = 0;
    createRequire(import.meta.url)(path.join(root, file));
    if (testCount === 0) throw new Error(`${file} declares no test`);
  }
}
