// The page and its server stay out of the agent and the tools, and the head's web bundle works on its own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, readFileSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import test from 'ava';
import { execa } from 'execa';
import { bundle } from '#builder/steps/programs/bundle-runtime.ts';

test('only web.cjs holds the server and the page, which is under 100 kB gzipped', async (t) => {
  using directory = mkdtempDisposableSync(path.join(os.tmpdir(), 'plumpos-bundle-'));
  const file = (name: string) => path.join(directory.path, name);
  await bundle(path.resolve(import.meta.dirname, '../../..'), directory.path, false);
  for (const name of ['agent.cjs', 'tools.cjs']) {
    const text = readFileSync(file(name), 'utf8');
    t.false(text.includes('// node-runtime/tools/web/'), name);
    t.false(text.includes('require("node:sqlite")'), name);
  }

  const server = spawn(process.execPath, [file('tools.cjs'), 'web', '--demo', '--nodes', '2', '--port', '0']);
  t.teardown(() => void server.kill());
  const url = String(await once(server.stdout, 'data'));
  t.regex(url, /^http:\/\/127\.0\.0\.1:\d+\/#token=[\w-]{32}\n$/);
  const sizeOf = async (name: string) => gzipSync(await (await fetch(new URL(name, url))).text()).length;
  const total = (await sizeOf('/')) + (await sizeOf('/page.js')) + (await sizeOf('/page.css'));
  t.true(total > 20_000 && total < 100_000, `${total} bytes`);
  server.kill('SIGINT');
  t.deepEqual(await once(server, 'exit'), [0, null]);

  const web = (...args: string[]) => execa(process.execPath, [file('tools.cjs'), 'web', ...args], { reject: false });
  t.like(await web('--demo', '--tls-cert', 'a'), { exitCode: 2 }, 'an error of the bundle keeps its code');
  rmSync(file('web.cjs'));
  t.regex((await web()).stderr, /plumpos web runs only on a head/);
});
