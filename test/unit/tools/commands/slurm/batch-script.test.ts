import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import type { Io } from '#runtime/common/cli/verb.ts';
import { readScript } from '#runtime/tools/commands/slurm/batch-script.ts';

const cwd = mkdtempSync(path.join(os.tmpdir(), 'plumpos-sbatch-'));
const io = { cwd, env: {}, signal: new AbortController().signal } as Io;
test.after.always(() => rmSync(cwd, { recursive: true }));

const SCRIPT = '#!/bin/sh\n#SBATCH -c 2\necho \u00e9\n';

for (const [how, content, message] of [
  ['with CRLF', SCRIPT.replaceAll('\n', '\r\n'), /DOS line breaks/],
  ['with CR', SCRIPT.replaceAll('\n', '\r'), /DOS line breaks/],
  ['with a byte order mark', `\ufeff${SCRIPT}`, /byte order mark/],
  ['as UTF-16', Buffer.from(`\ufeff${SCRIPT}`, 'utf16le'), /byte order mark/],
  ['with a blank first line', `\n${SCRIPT}`, /first line must start with #!/],
  ['empty', ' \n', /is empty/],
  ['too large', SCRIPT.padEnd(5 * 2 ** 20, '#'), /larger than 4 MB/],
] as const)
  test(`a script that is saved ${how} is refused with the cause`, async (t) => {
    writeFileSync(path.join(cwd, how), content);
    await t.throwsAsync(readScript(how, undefined, io), { message });
  });

test('a script in another encoding keeps its bytes', async (t) => {
  writeFileSync(path.join(cwd, 'latin1.sh'), SCRIPT, 'latin1');
  t.like(await readScript('latin1.sh', undefined, io), { text: SCRIPT, name: 'latin1.sh' });
});
