// Tests how node-config.sh turns the kernel command line into the agent's configuration.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { configChecks } from '#runtime/agent/member-status.ts';
import { readNodeConfig } from '#runtime/system/linux/files/node-config-file.ts';

const script = readFileSync(
  path.resolve(import.meta.dirname, '../../../rootfs/root/usr/lib/plumpos/boot/node-config.sh'),
  'utf8',
);
const say = readFileSync(path.resolve(import.meta.dirname, '../../../rootfs/initrd/lib/plumpos/say.sh'), 'utf8');

/** Runs write_node_config, and returns the agent's configuration and the console output. */
async function booted(t: { teardown(end: () => void): void }, cmdline: string) {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-boot-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, 'cmdline'), `${cmdline}\n`);
  writeFileSync(path.join(directory, 'image.json'), '{"format":1,"image":"abc","version":"7"}\n');
  const text = `${say}\n${script}\nconsoles() { echo ${directory}/console; }\nwrite_node_config`;
  const here = text.replaceAll('/proc/cmdline', `${directory}/cmdline`).replaceAll('/run/plumpos', directory);
  await execa('sh', ['-c', `: >${directory}/console\n${here}`]);
  return {
    config: readNodeConfig(path.join(directory, 'config.json')),
    said: readFileSync(`${directory}/console`, 'utf8'),
  };
}

test('an invalid role is reported on the console and in status, and the node boots as single', async (t) => {
  const { config, said } = await booted(t, 'quiet plumpos.role=bogus plumpos.hostname=attic');
  t.like(config, { role: 'single', unknownRole: 'bogus', hostname: 'attic' });
  t.regex(said, /plumpos.role=bogus is no role/);
  t.like(configChecks(config)[0], { name: 'config', ok: false });
  t.regex(configChecks(config)[0]?.text ?? '', /^plumpos.role=bogus is no role \(single, server/);
});

test('a valid or absent role causes no warning', async (t) => {
  for (const [cmdline, role] of [
    ['plumpos.role=half-duplex', 'half-duplex'],
    ['plumpos.role=single', 'single'],
    ['quiet', 'single'],
  ] as const) {
    const { config, said } = await booted(t, cmdline);
    t.is(config.role, role);
    t.deepEqual(configChecks(config), []);
    t.is(said, '');
  }
});
