// An image with --wifi keeps its passphrase secret, and its node joins through mac80211_hwsim and hostapd.
import { globSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { openSupplies, resolveOnce } from '#builder/lab/supplies.ts';
import { unpackPackages } from '#builder/steps/unpack-packages.ts';
import type { Manifest } from '#runtime/common/model/manifest.ts';
import type { Status } from '#runtime/common/model/member/status.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const [SSID, PASSPHRASE] = ['Café "2" $net', ` it's a "secret" #1 ü `];
const lab = new LabUnderTest();
const directory = lab.file('image');
const final = path.join(directory, 'final');
const onNode = (script: string) => lab.on('n1', 'sh', '-ec', script);
let buildOutput = '';

function build(input: string, ...options: string[]) {
  const [program, ...args] = endsWithUs(
    [path.resolve(import.meta.dirname, '../../../plumpos'), 'build', ...options],
    'TERM',
  );
  return execa(program, args, { cwd: directory, input, all: true, reject: false });
}

const untilWifi = (state: string) =>
  lab.until(
    async () => (JSON.parse((await lab.exec('n1', ['plumpos', 'status', '--json'])).stdout) as Status).nics,
    (nics) => nics.find(({ name }) => name === 'wlan0')?.state === state,
  );

/** Gives the node hostapd and the modules of a bridge, which no image has. */
async function copyAccessPoint(): Promise<void> {
  const supplies = await openSupplies({ env: process.env, signal: new AbortController().signal, notice: () => {} });
  const kernel = (await resolveOnce(supplies, ['linux-image-amd64'])).filter(({ name }) =>
    /^linux-image-\d/.test(name),
  );
  const debs = [...kernel, ...(await supplies.apt.exact(['hostapd']))];
  for (const { folder } of await unpackPackages(cacheFolder(process.env), supplies.apt, debs))
    for (const file of globSync(`${folder}/{usr/sbin/hostapd,**/{llc,stp,bridge}.ko.xz}`))
      await lab.ok('copy', file, `n1:/tmp/${path.basename(file)}`);
}

test.before(async () => {
  mkdirSync(directory);
  const built = await build(`${PASSPHRASE}\r\n`, '--wifi', SSID, '--pxe-key', '--append', 'plumpos.role=server');
  if (built.exitCode !== 0) throw new Error(built.all);
  buildOutput = built.all;
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('build refuses --no-key, a short passphrase and none at all', async (t) => {
  t.regex((await build('long enough\n', '--wifi', 'net', '--no-key')).all, /exclude each other/);
  t.regex((await build('short\n', '--wifi', 'net')).all, /8 to 63 bytes, and this one has 5/);
  t.regex((await build('', '--wifi', 'net')).all, /no passphrase was given/);
});

test.serial('no output has the passphrase, and only the ISO has it sealed', (t) => {
  const files = globSync(`${final}/**`).filter((file) => statSync(file).isFile());
  const having = (text: string) =>
    files.filter((file) => readFileSync(file).includes(text)).map((file) => path.basename(file));
  t.false(buildOutput.includes(PASSPHRASE.trim()));
  t.deepEqual([...having(PASSPHRASE.trim()), ...having(Buffer.from(PASSPHRASE).toString('hex'))], []);
  t.deepEqual(having('"wifi":"plumpos-sealed-1 '), ['plumpos.iso']);
});

test.serial('the image has firmware for the usual cards, and lists the supplicant', (t) => {
  const { files, packages } = JSON.parse(readFileSync(path.join(final, 'manifest.json'), 'utf8')) as Manifest;
  const wanted = [
    'iwlwifi-cc-a0-',
    'iwlwifi-so-a0-gf-a0.pnvm',
    'iwlwifi-8265-',
    'iwlwifi-so-a0-gf4-a0-',
    'ath10k/QCA9377/hw1.0/board-2.bin',
    'ath12k/WCN7850/',
    'rtw88/',
    'mediatek/WIFI_RAM_CODE_MT7961',
    'regulatory.db',
  ];
  for (const start of wanted)
    t.true(
      files.some((file) => file.path.startsWith(`/usr/lib/firmware/${start}`)),
      start,
    );
  t.true(packages.some(({ name }) => name === 'wpasupplicant'));
});

test.serial('a node prefers its cable, joins through Wi-Fi without it, and runs a job there', async (t) => {
  const iso = path.join(final, 'plumpos.iso');
  await lab.ok('up', '2', '--iso', iso, '--medium', 'n1=cd', '--nics', '2', '--one-segment', '--memory', '512');
  await copyAccessPoint();
  const hex = (text: string) => Buffer.from(text).toString('hex');
  const config = `interface=wlan1\nbridge=br0\nssid2=${hex(SSID)}\nhw_mode=g\nchannel=1\nwpa=2\nrsn_pairwise=CCMP\nwpa_passphrase=${PASSPHRASE}\n`;
  await lab.on('n1', 'sh', '-c', 'printf %s "$1" >/tmp/hostapd.conf', 'sh', config);
  // The second radio and the second NIC become an access point, which the agent does not see.
  await onNode(`cd /tmp; export LD_LIBRARY_PATH=/usr/lib/plumpos/wifi/lib
    for module in llc stp bridge; do unxz $module.ko.xz; insmod $module.ko; done
    modprobe mac80211_hwsim radios=2; chmod +x hostapd
    setsid unshare -n sh -c 'echo $$ >ap.pid; exec sleep 9999' </dev/null >/dev/null 2>&1 &
    until [ -s ap.pid ]; do sleep 1; done; read ap <ap.pid
    /usr/lib/plumpos/wifi/iw phy phy1 set netns $ap; ip link set eth1 netns $ap
    nsenter -t $ap -n sh -ec 'ip link add br0 type bridge; ip link set br0 up; ip link set eth1 master br0 up
      ./hostapd -B hostapd.conf </dev/null >hostapd.log 2>&1'`);
  await untilWifi('standby');
  await onNode('ip link set eth0 netns $(cat /tmp/ap.pid)');
  t.like(await untilWifi('BOUND'), [{ name: 'wlan0', wifi: true }]);
  await lab.until(
    () => lab.on('n2', 'plumpos', 'nodes', 'n1'),
    (table) => /n1 +alive .* server +\S+ +Wi-Fi$/.test(table),
  );
  t.like(await lab.as('n2', 'plump', 'cd /tmp; echo ours >file; plumpos run --on n1 -- cat file'), {
    status: 0,
    stdout: 'ours\n',
  });
  t.regex(
    await onNode('LD_LIBRARY_PATH=/usr/lib/plumpos/wifi/lib /usr/lib/plumpos/wifi/iw dev wlan0 get power_save'),
    /off/,
  );
  t.notRegex(
    await onNode('cat /proc/cmdline /proc/[0-9]*/cmdline /run/plumpos/*.log /run/plumpos/services/*; dmesg'),
    /"secret"|22736563726574/,
  );
});
