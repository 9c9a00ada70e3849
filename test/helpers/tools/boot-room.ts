// A test LAN with a machine that can run `plumpos serve` from a small PXE tree, and PCs that boot from it.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import type { ExecutionContext } from 'ava';
import { writeTarball } from '#builder/addons/write-tarball.ts';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { writeKeyFile } from '#runtime/system/linux/files/key-file.ts';
import { Lan, type LanHost } from '../network/lan.ts';
import { bundledFixture, bundledRuntime } from '../system/member-programs.ts';
import { testTools } from '../common/test-tools.ts';

export const ROOT_BYTES = 3_000_000;

/** Creates the LAN. The server is 10.9.0.1, and everything ends with the test. */
export async function bootRoom(t: ExecutionContext) {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-serve-'));
  const lan = await Lan.make();
  t.teardown(async () => {
    await lan[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true });
  });
  await writeFinal(path.join(directory, 'final'));
  const env = await withNft(directory);
  const secret = randomBytes(32);
  writeKeyFile(path.join(directory, 'cluster.key'), secret);

  const host = async (number: number) => {
    const machine = lan.host(`host${number}`);
    await machine.plug('eth0', 0, `10.9.0.${number}/24`);
    await machine.run('ip', ['link', 'set', 'eth0', 'address', macOf(number)]);
    return machine;
  };
  const start = (on: LanHost, script: string, args: readonly string[], input = '') => {
    const all = ['--disable-warning=ExperimentalWarning', script, ...args];
    // /sys shows the NICs of the namespace that mounted it. An empty /run hides this machine's logind and NetworkManager.
    const mounts = 'mount -t sysfs sysfs /sys && mount -t tmpfs tmpfs /run';
    const isolated = ['unshare', '-m', 'sh', '-c', `${mounts} && exec "$@"`, 'sh'];
    const [program, ...rest] = endsWithUs([...isolated, process.execPath, ...all], 'KILL');
    const child = on.namespace.run(() => spawn(program, rest, { cwd: directory, env }));
    child.stdin.on('error', () => {}).end(input);
    const output = { text: '' };
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => child.emit('output', (output.text += chunk.toString())));
    const ended = once(child, 'close').then(([status]) => ({ status: status as number | null, text: output.text }));
    t.teardown(() => (child.kill('SIGKILL'), ended.then(() => {})));
    const prints = async (pattern: RegExp): Promise<string[]> => {
      while (!pattern.test(output.text))
        if ('status' in (await Promise.race([once(child, 'output'), ended])) && !pattern.test(output.text))
          throw new Error(`${args.join(' ')} ended without ${pattern}: ${output.text}`);
      return pattern.exec(output.text) ?? [];
    };
    return { child, output, ended, prints };
  };
  const server = await host(1);
  const tools = path.join(await bundledRuntime(), 'tools.cjs');
  return {
    directory,
    secret: secret.toString('hex'),
    server,
    host,
    shell: (script: string) => server.run('env', [`PATH=${env['PATH']}`, 'sh', '-ec', script]),
    plumpos: (args: readonly string[], input?: string) => start(server, tools, args, input),
    pc: async (number: number, medium: 'pxe' | 'cd') =>
      start(await host(number), await bundledFixture('pxe-pc'), [macOf(number), medium]),
  };
}

export function macOf(number: number): string {
  return `52:54:00:09:00:${String(number).padStart(2, '0')}`;
}

/** Returns an environment whose PATH has the nft of the tool tree. */
async function withNft(directory: string): Promise<NodeJS.ProcessEnv> {
  const { file, args } = (await testTools('vm')).command('nft');
  writeFileSync(path.join(directory, 'nft'), `#!/bin/sh\nexec ${[file, ...args].join(' ')} "$@"\n`, { mode: 0o755 });
  return { ...process.env, PATH: `${directory}:${process.env['PATH']}` };
}

/** The head's programs are links to the real dnsmasq of the tool tree and its libraries. */
async function writeFinal(final: string): Promise<void> {
  mkdirSync(path.join(final, 'pxe/plumpos'), { recursive: true });
  const files = {
    'plumpos.ipxe': '#!ipxe\nset append\n',
    'undionly.kpxe': 'loader',
    'root.cpio': randomBytes(ROOT_BYTES),
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(path.join(final, 'pxe', name), content);
  const tools = await testTools('vm');
  await writeTarball(path.join(final, 'head.tar.zst'), async (tar) => {
    const link = (name: string, file: string) =>
      tar.link(`plumpos/${name}`, 'link', tools.path(file), { mode: 0o777, mtime: 0 });
    link('bin/dnsmasq', 'usr/sbin/dnsmasq');
    for (const file of globSync('{lib,usr/lib}/x86_64-linux-gnu/*.so.?{,?}', { cwd: tools.root }))
      link(`lib/${path.basename(file)}`, file);
  });
}
