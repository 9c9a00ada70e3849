// Finds a test by its title, so that each claim of the docs can name the test that proves it.

import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

const root = path.resolve(import.meta.dirname, '../../..');
const CALL = /\btest(?:\.serial)?\(\s*(['"`])((?:\\.|(?!\1)[^\\])*)\1/g;

/** Returns a function that maps a title to the path of its file in the repository. Template titles match too. */
export function testFinder(): (title: string) => string | undefined {
  const files = globSync(['test/**/*.test.ts', 'test/helpers/jobs/{job-basics,kernel-cases}.ts'], { cwd: root })
    .toSorted()
    .map((file) => ({ file, text: readFileSync(path.join(root, file), 'utf8') }));
  return (title) => files.find(({ text }) => has(text, title))?.file;
}

function has(text: string, title: string): boolean {
  return [...text.matchAll(CALL)].some(([, quote, raw = '']) => {
    const plain = raw.replace(/\\(['"`])/g, '$1');
    return quote === '`' ? isMade(text, plain, title) : plain === title;
  });
}

/** A placeholder in a template title matches any string literal of the same file. */
function isMade(text: string, template: string, title: string): boolean {
  const pattern = template
    .split(/\$\{[^}]*\}/)
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`))
    .join('(.+)');
  const parts = new RegExp(`^${pattern}$`).exec(title)?.slice(1);
  return parts !== undefined && parts.every((part) => text.includes(`'${part}'`));
}
