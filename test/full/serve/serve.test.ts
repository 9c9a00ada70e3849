// Boots a room from `plumpos serve` on a head, admits its PCs, and runs a Slurm job on them.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { largeTmp } from '#builder/host/large-tmp.ts';
import { readKeyFile } from '#runtime/system/linux/files/key-file.ts';
import { encodeJoinCode } from '#runtime/common/model/join-code.ts';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { buildSlurmImage } from '../../helpers/builder/slurm-image.ts';

const HEAD = '10.77.0.201';
const lab = new LabUnderTest();
const capture = lab.file('capture.pcap');
const directory = mkdtempSync(path.join(largeTmp(), 'plumpos-room-'));
const keyFile = path.join(finalFolder, '../cluster.key');
const onHead = (script: string) => lab.exec('head', ['sh', '-c', script]);
const serveLog = () => lab.on('head', 'cat', '/srv/serve.log');
/** The command's exit status is 3 on a node without a key. */
const statusOf = async (name: string) => JSON.parse((await lab.exec(name, ['plumpos', 'status', '--json'])).stdout);
const hasSecret = async (name: string) => (await statusOf(name)).hasSecret;

async function serve(options = ''): Promise<void> {
  await onHead(`cd /srv; setsid plumpos serve ${options} >serve.log 2>&1 </dev/null & echo $! >serve.pid`);
  await lab.until(serveLog, (log) => log.includes('Switch the PCs on'));
}

test.before(async (t) => {
  t.timeout(1_200_000);
  const [controller] = await Promise.all([
    buildSlurmImage(directory, keyFile, HEAD),
    lab.up(
      '0',
      '--head',
      '--memory',
      '512',
      '--memory',
      'head=1280',
      '--memory',
      'n3=256',
      '--mtu',
      '1500',
      '--capture',
      capture,
    ),
  ]);
  await execa('tar', ['-cf', 'room.tar', 'final/pxe', 'munge.key'], { cwd: directory });
  const script = path.join(import.meta.dirname, '../../fixtures/slurm-controller.sh');
  for (const file of [path.join(directory, 'room.tar'), script])
    await lab.ok('copy', file, `head:/srv/${path.basename(file)}`);
  await lab.ok('copy', controller, 'head:/srv/controller.tar.zst');
  await lab.on(
    'head',
    'sh',
    '-ec',
    'cd /srv; tar --no-same-owner -xf room.tar; tar -C / --skip-old-files -xf controller.tar.zst; rm *.tar*',
  );
  await lab.on(
    'head',
    'sh',
    '-c',
    `sh /srv/slurm-controller.sh ${HEAD} /srv/munge.key >/srv/slurm.log 2>&1 </dev/null || { cat /srv/slurm.log; exit 1; }`,
  );
});

test.after.always(async () => {
  await lab[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

test.serial(
  "beside the room's DHCP server, serve boots a BIOS and a UEFI PC, and admit --all admits only them",
  async (t) => {
    t.timeout(1_200_000);
    await serve();
    await lab.ok('add', '--netboot', 'bios');
    await lab.ok('add', '--netboot', 'uefi');
    await lab.ok('add', '--append', 'plumpos.join=');
    await lab.until(serveLog, (log) => /BIOS .* booted/.test(log) && /UEFI .* booted/.test(log));
    const admitted = await onHead('echo y | plumpos admit --all');
    t.is(admitted.stdout, 'admitted n1 (10.77.0.1)\nadmitted n2 (10.77.0.2)\n', admitted.stderr);
    await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
    await lab.until(serveLog, (log) => /n1 +joined/.test(log) && /n2 +joined/.test(log));
    t.false(await hasSecret('n3'));
  },
);

test.serial('a wrong code gives a node nothing, and the code on its screen admits it', async (t) => {
  t.timeout(600_000);
  const [, code = ''] = /plumpos admit (\S+)/.exec(await lab.on('n3', 'cat', '/run/plumpos/screen')) ?? [];
  const wrong = await onHead(`plumpos admit ${code.slice(0, -1)}${code.endsWith('A') ? 'B' : 'A'}`);
  t.regex(wrong.stderr, /the code is wrong for n3/);
  t.false(await hasSecret('n3'));
  t.is(await lab.on('head', 'plumpos', 'admit', code), 'admitted n3 (10.77.0.3)');
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive', 'n3 alive']);
  await lab.ok('kill', 'n3');
});

test.serial('the nodes have htop, and answer srun as dynamic nodes of a Slurm controller', async (t) => {
  t.timeout(600_000);
  t.regex(await lab.on('n1', 'htop', '--version'), /^htop \d/);
  const idle = async () => (await onHead('sinfo -h -t idle -o %n')).stdout.split(/\s+/).filter(Boolean).toSorted();
  const log = async () => (await lab.exec('n1', ['cat', '/run/plumpos/services/slurmd.log'])).stdout;
  t.deepEqual(await lab.poll(idle, (names) => names.length === 2), ['n1', 'n2'], await log());
  const ran = await lab.as('head', 'alice', 'timeout 200 srun -N2 --chdir /tmp hostname');
  t.deepEqual(ran.stdout.trim().split('\n').toSorted(), ['n1', 'n2'], ran.stderr);
});

test.serial('as the only DHCP server, serve boots a PC with Secure Boot', async (t) => {
  t.timeout(1_200_000);
  await lab.ok('kill', 'n1', 'n2');
  await onHead('pid=$(cat /srv/serve.pid); kill $pid; while kill -0 $pid; do sleep 0.5; done');
  await lab.on('room', 'sh', '-c', 'kill -STOP $(pidof dnsmasq ld-linux-x86-64.so.2)');
  await serve('--dhcp 10.77.0.100-10.77.0.109');
  await lab.ok('add', '--netboot', 'secureboot');
  await lab.until(serveLog, (log) => /UEFI +10\.77\.0\.10\d .* booted/.test(log));
  await lab.on('head', 'plumpos', 'admit', '--all', '--yes');
  t.like(await statusOf('n4'), { secureBoot: true, hasSecret: true });
});

test.serial('neither the cluster key nor the munge key was on the wire', async (t) => {
  await lab.ok('down');
  const wire = readFileSync(capture);
  t.true(wire.includes('"type":"grant"') && wire.includes('GET /root.cpio'));
  const secret = Buffer.from(readKeyFile(keyFile));
  const forms = (key: Buffer) => [key.subarray(0, 16), key.toString('hex', 0, 16), key.toString('base64', 0, 15)];
  const code = encodeJoinCode(secret).slice(0, 19);
  for (const form of [
    ...forms(secret),
    code,
    code.replaceAll('-', ''),
    ...forms(readFileSync(path.join(directory, 'munge.key'))),
  ])
    t.false(wire.includes(form));
});
