// Checks the relative links and anchors in the Markdown pages, and the pages that the code names.
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';

const root = path.resolve(import.meta.dirname, '../../..');
const pages = globSync(['*.md', 'docs/**/*.md', '{kernels,packages,final,rootfs}/README.md'], { cwd: root }).toSorted();

/** Returns the targets of the links and images outside code, except external URLs. */
function linksOf(text: string): string[] {
  const prose = text.replace(/^( {4}|\t).*$|^```[^]*?^```$|`[^`\n]*`/gm, '');
  return [...prose.matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, target = '']) => target)
    .filter((link) => !link.includes('://'));
}

/** Returns the anchors that GitHub generates from a page's headings. */
function anchorsOf(file: string): string[] {
  return [...readFileSync(file, 'utf8').matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

for (const page of pages) {
  test(`every link in ${page} has an existing target`, (t) => {
    const file = path.join(root, page);
    for (const link of linksOf(readFileSync(file, 'utf8'))) {
      const [target = '', anchor] = link.split('#');
      const full = target === '' ? file : path.resolve(path.dirname(file), target);
      t.true(existsSync(full), `${page}: ${link}`);
      if (anchor !== undefined && full.endsWith('.md'))
        t.true(anchorsOf(full).includes(anchor), `${page}: ${link} names no heading`);
    }
    t.pass();
  });
}

test('every page that a message, a help text or a comment names exists', (t) => {
  const sources = globSync(['*.{ts,md}', '{builder,node-runtime,test}/**/*.{ts,tsx,c,h,sh}'], { cwd: root });
  const missing = sources.flatMap((source) =>
    [...readFileSync(path.join(root, source), 'utf8').matchAll(/\bdocs\/[\w/-]+\.md\b/g)]
      .filter(([page]) => !existsSync(path.join(root, page)))
      .map(([page]) => `${source}: ${page}`),
  );
  t.deepEqual(missing, []);
});
