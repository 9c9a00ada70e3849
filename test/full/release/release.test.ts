// Goes from the files of a release to jobs on nodes, by stick and by network, on a head that has no clone.
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { execa } from 'execa';
import { Workplace } from '../../helpers/builder/workplace.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { apt, headIsReady } from '../../helpers/tools/head-package.ts';

const PASSWORD = 'a-console-password';
const SECRET_FILE = 'the-secret-of-an-overlay';
/** The commands that only a clone has. */
const WORKSTATION_COMMAND = /plumpos (build|inspect|boot|lab|check|package|release)\b/;

const place = new Workplace();
const lab = new LabUnderTest();
const released = (name: string) => place.path('release', name);
const onHead = (script: string) => lab.exec('head', ['sh', '-c', `cd /srv; exec 2>&1; ${script}`]);

test.after.always(async () => {
  await lab[Symbol.asyncDispose]();
  place[Symbol.dispose]();
});

test.serial("a release has its files and their checksums, and none of its maker's secrets", async (t) => {
  t.timeout(900_000);
  await place.run('key', 'new');
  place.write(`overlay/etc/${SECRET_FILE}`, '');
  place.write('plumpos.config.json', JSON.stringify({ build: { 'pxe-key': true, 'console-password': PASSWORD } }));
  const { status, stderr } = await place.run('release');
  t.is(status, 0, stderr);
  const names = 'SHA256SUMS head.tar.zst manifest.json plumpos.deb plumpos.iso pxe.tar sbom.spdx.json sources.tar';
  t.deepEqual(readdirSync(released('')).toSorted(), names.split(' '));
  await execa('sha256sum', ['--check', '--strict', 'SHA256SUMS'], { cwd: released('') });
  const secrets = [place.read('cluster.key').trim(), SECRET_FILE, '"rootShell":"$', '"join":"'];
  for (const name of ['plumpos.iso', 'pxe.tar', 'manifest.json']) {
    const bytes = readFileSync(released(name));
    t.deepEqual(
      secrets.filter((secret) => bytes.includes(secret)),
      [],
      name,
    );
  }
  const { stdout: sources } = await execa('tar', ['-tf', released('sources.tar')]);
  t.regex(sources, /^sources\/busybox_.*\.dsc$/m);
  t.regex(sources, /^sources\/plumpos-[^/]+\/node-runtime\/agent\.ts$/m);
  t.notRegex(sources, /cluster\.key/);
});

test.serial('a release is not written among other files', async (t) => {
  const { status, stderr } = await place.run('release', '--out', '.');
  t.is(status, 78);
  t.regex(stderr, /is not part of a release/);
});

test.serial('the package joins only a cluster that the user names or asks for', async (t) => {
  t.timeout(900_000);
  // The lab needs a stick from its start. The head's own copy replaces this one before any node boots.
  await execa('tar', ['-xf', released('pxe.tar')], { cwd: place.folder });
  copyFileSync(released('head.tar.zst'), place.path('head.tar.zst'));
  await place.run('key', 'write', released('plumpos.iso'), 'stick.iso');
  writeFileSync(place.path('damaged.iso'), readFileSync(released('plumpos.iso')).fill(0, 30e6, 31e6));
  t.regex((await place.run('key', 'write', 'damaged.iso', 'copy.iso')).stderr, /damaged\.iso is damaged: /);
  mkdirSync(place.path('no-mbr'));
  copyFileSync(released('SHA256SUMS'), place.path('no-mbr/SHA256SUMS'));
  writeFileSync(place.path('no-mbr/plumpos.iso'), readFileSync(released('plumpos.iso')).fill(0, 0, 512));
  t.regex((await place.run('key', 'write', 'no-mbr/plumpos.iso', 'copy.iso')).stderr, /does not match .*SHA256SUMS/);
  const nodes = ['--iso', place.path('stick.iso'), '--medium', 'usb', '--firmware', 'secureboot', '--memory', '512'];
  await lab.ok('up', '0', '--head', '--no-join', '--memory', 'head=1280', '--mtu', '1500', ...nodes);
  for (const name of ['plumpos.deb', 'plumpos.iso', 'pxe.tar'])
    await lab.ok('copy', released(name), `head:/srv/${name}`);
  const installed = await apt(lab, 'install', '/srv/plumpos.deb');
  t.is(installed.status, 0, installed.stderr);

  const { stdout: hints } = await onHead('plumpos join; plumpos key show; plumpos serve; ls /var/lib/plumpos');
  t.regex(hints, /--new-cluster[^]*--new-cluster[^]*tar -xf pxe\.tar[^]*No such file/);
  t.notRegex(hints, WORKSTATION_COMMAND);
  const joined = await onHead('plumpos join --new-cluster');
  t.regex(joined.stdout, /^joined as head[^]*plumpos key write[^]*plumpos serve/m);
  await headIsReady(lab);
});

test.serial('a copy of the ISO gets the key, is intact, boots with Secure Boot and runs a job', async (t) => {
  t.timeout(900_000);
  const written = await onHead('plumpos key write plumpos.iso mine.iso && stat -c %a mine.iso && rm plumpos.iso');
  t.regex(written.stdout, /has the key[^]*^600$/m);
  await lab.ok('copy', 'head:/srv/mine.iso', place.path('mine.iso'));
  const inspected = await place.run('inspect', 'mine.iso');
  t.is(inspected.status, 0, inspected.stderr);
  t.regex(inspected.stdout, /^key +inside[^]*correct for all/m);
  copyFileSync(place.path('mine.iso'), place.path('stick.iso'));
  await lab.run(['add', '--no-join']);
  await lab.settle('head', ['head alive', 'n1 alive']);
  t.regex(await lab.on('n1', 'dmesg'), /Secure boot enabled/);
  const job = await lab.as('head', 'alice', 'echo by stick >input; plumpos run --on n1 cat input');
  t.is(job.stdout, 'by stick\n', job.stderr);
  await lab.ok('kill', 'n1');
});

test.serial('the head serves the network boot files, and a PC that it admits runs a job', async (t) => {
  t.timeout(900_000);
  await onHead('tar -xf pxe.tar && rm pxe.tar && setsid plumpos serve >serve.log 2>&1 </dev/null &');
  const log = async () => (await onHead('cat serve.log')).stdout;
  await lab.until(log, (text) => text.includes('Switch the PCs on'));
  await lab.ok('add', '--netboot', 'bios');
  await lab.until(log, (text) => /BIOS .* booted/.test(text));
  t.regex((await onHead('echo y | plumpos admit --all')).stdout, /admitted n2/);
  await lab.until(
    () => lab.states('head'),
    (states) => states.includes('n2 alive'),
  );
  const job = await lab.as('head', 'alice', 'echo by network >input; plumpos run --on n2 cat input');
  t.is(job.stdout, 'by network\n', job.stderr);
});
