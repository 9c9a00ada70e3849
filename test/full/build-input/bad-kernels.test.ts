// Runs `plumpos build` and `plumpos check` with real kernels in every form, intact and damaged.
import { globSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { openTools } from '#builder/host/open-tools.ts';
import { chosenModules } from '#builder/steps/kernel/pack-modules.ts';
import { inspectKernel } from '#builder/steps/kernel/prepare-kernels.ts';
import { bzImage } from '../../helpers/builder/kernel-bytes.ts';
import {
  type OwnKernel,
  ownKernel,
  type Spoil,
  writeBuildTree,
  writeKernelFolder,
} from '../../helpers/builder/own-kernel.ts';
import { type Refusal, refuses, Workplace } from '../../helpers/builder/workplace.ts';

const place = new Workplace();
let kernel: OwnKernel;
test.before(async () => {
  kernel = await ownKernel(place.folder);
});
test.after.always(() => place[Symbol.dispose]());

const bad = (message: RegExp): Refusal => ({ status: 78, code: 'PLUMP_KERNEL', message });
const installedImage = () => path.join(kernel.unpacked, 'boot', `vmlinuz-${kernel.release}`);
const build = (folder: string) => (at: Workplace) => at.run('build', '--kernel', folder);

test.serial(
  'a directory without an image, a file that is not a kernel, and a 32-bit kernel are rejected',
  async (t) => {
    place.write('none/modules.tgz', 'whatever');
    await refuses(t, place, build('none'), bad(/none has no bzImage/));
    place.write('text/bzImage', 'I am a text.\n');
    await refuses(t, place, build('text'), bad(/text\/bzImage is not a Linux kernel/));
    place.write('narrow/bzImage', bzImage({ is64: false }));
    await refuses(t, place, build('narrow'), bad(/narrow\/bzImage is a 32-bit kernel/));
    await refuses(t, place, build('nowhere'), bad(/nowhere does not exist/));
  },
);

test.serial('a given name that is not 8.3 is rejected', async (t) => {
  place.write('my-kernel/bzImage', bzImage());
  await refuses(t, place, build('my-name=my-kernel'), bad(/'my-name' cannot be the name of a kernel/));
  await refuses(t, place, build('muchtoolong=my-kernel'), bad(/'muchtoolong' cannot be the name/));
  await refuses(t, place, build('two.dots.x=my-kernel'), bad(/'two.dots.x' cannot be the name/));
});

/** Ways to damage the modules of a kernel directory, each with the expected message. */
const DAMAGED_MODULES: readonly (readonly [string, Spoil, RegExp])[] = [
  [
    'modules of another release are rejected',
    (modules) => renameSync(path.join(modules, kernel.release), path.join(modules, '6.1.0-1-cloud-amd64')),
    /the kernel is 6\.\S+, its modules are for 6\.1\.0-1-cloud-amd64/,
  ],
  [
    'a single module with another vermagic is rejected',
    (modules) => {
      const file = path.join(modules, kernel.release, 'kernel/fs/isofs/isofs.ko');
      const bytes = readFileSync(file);
      bytes.write('vermagic=5.9', bytes.indexOf('vermagic='));
      writeFileSync(file, bytes);
    },
    /module isofs was built for 5\.9\S* \(vermagic/,
  ],
  [
    'a kernel without the module of an essential file system is rejected',
    (modules) => rmSync(path.join(modules, kernel.release, 'kernel/fs/squashfs'), { recursive: true }),
    /would not boot: the root file system cannot be mounted \(missing: CONFIG_SQUASHFS\)/,
  ],
];

for (const [title, spoil, message] of DAMAGED_MODULES) {
  test.serial(title, async (t) => {
    await writeKernelFolder(kernel, place.path('spoilt'), spoil);
    await refuses(t, place, build('spoilt'), bad(message));
  });
}

test.serial('a modules.tgz that is truncated, damaged or not an archive is rejected', async (t) => {
  await writeKernelFolder(kernel, place.path('whole'));
  const whole = readFileSync(place.path('whole/modules.tgz'));
  const damaged = Buffer.from(whole);
  damaged.fill(0xff, whole.length >> 1, (whole.length >> 1) + 64);
  const forms = { short: whole.subarray(0, whole.length / 3), damaged, text: Buffer.from('not an archive') };
  for (const [name, bytes] of Object.entries(forms)) {
    place.write(`${name}/bzImage`, readFileSync(place.path('whole/bzImage')));
    place.write(`${name}/modules.tgz`, bytes);
    await refuses(t, place, build(name), bad(new RegExp(`${name}/modules.tgz is damaged or not a tarball`)));
  }
});

test.serial("'check' reports every problem of a kernel and builds nothing", async (t) => {
  await writeKernelFolder(kernel, place.path('poor'), (modules) => {
    for (const removed of ['fs/overlayfs', 'drivers/net/wireguard', 'fs/fuse'])
      rmSync(path.join(modules, kernel.release, 'kernel', removed), { recursive: true, force: true });
  });
  const before = place.final();
  const text = await place.run('check', '--kernel', 'poor');
  t.is(text.status, 78, text.stderr);
  t.regex(text.stdout, /error +root: .*CONFIG_OVERLAY_FS[^]*warning +overlay network: .*CONFIG_WIREGUARD/);
  t.regex(text.stdout, /does not boot: an image with it is refused/);
  const json = await place.run('check', '--kernel', 'poor', '--kernel', kernel.deb, '--json');
  t.is(json.status, 78);
  const [poor, good] = json.stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as { boots: boolean; release: string });
  t.deepEqual([poor?.boots, good?.boots, good?.release], [false, true, kernel.release]);
  t.is((await place.run('check', '--kernel', `K=${kernel.deb}`)).status, 0);
  t.is((await place.run('check')).status, 2);
  t.deepEqual(place.final(), before);
});

test.serial('all four forms of a kernel are checked: directory, package, build tree and image file', async (t) => {
  await writeKernelFolder(kernel, place.path('mine'));
  writeBuildTree(kernel, place.path('src'));
  place.write('vmlinuz', readFileSync(place.path('mine/bzImage')));
  const alone = await place.run('check', '--kernel', 'vmlinuz');
  t.is(alone.status, 78, "Debian's kernel needs modules to mount the root file system");
  t.regex(alone.stdout, /error +root: .*no modules were found.*CONFIG_SQUASHFS/);
  const forms = ['mine', kernel.deb, 'src', installedImage()].flatMap((form) => ['--kernel', form]);
  const { status, stdout, stderr } = await place.run('check', ...forms, '--json');
  t.is(status, 0, stderr);
  const reports = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Report);
  t.deepEqual(
    reports.map(({ form, release, boots }) => [form, release, boots]),
    ['folder', 'deb', 'tree', 'bare'].map((form) => [form, kernel.release, true]),
  );
  const [folder, , tree, bare] = reports;
  t.deepEqual([tree?.modules, bare?.modules], [folder?.modules, folder?.modules]);
  t.deepEqual([tree?.taken, bare?.taken], [folder?.taken, folder?.taken]);
  t.true((folder?.taken ?? 0) > 50);
});

test.serial('a build tree and an image file become boot menu entries', async (t) => {
  const options = [
    '--kernel',
    'TREE=src',
    '--kernel',
    `BARE=${installedImage()}`,
    '--out',
    'forms',
    '--no-secure-boot',
  ];
  const { status, stderr } = await place.run('build', ...options);
  t.is(status, 0, stderr);
  const menu = /^set kernel TREE$[^]*item TREE [^]*item BARE [^]*--default \$\{kernel\}/m;
  t.regex(place.read('forms/pxe/plumpos.ipxe'), menu);
});

test.serial('the modules of a build tree are stripped of debug information', async (t) => {
  writeBuildTree(kernel, place.path('big'));
  place.write('debug', Buffer.alloc(1 << 20, 7));
  const tools = await openTools('image', { env: process.env, notice: () => {} });
  const [file = ''] = globSync('**/*.ko', { cwd: place.path('big') });
  const module = place.path(`big/${file}`);
  await tools.run('objcopy', ['--add-section', `.debug_info=${place.path('debug')}`, module]);
  t.true(statSync(module).size > 1 << 20);
  const found = await inspectKernel(tools, { form: 'tree', path: place.path('big') }, place.path('inspected'));
  const files = await chosenModules(tools, found, new Set([path.basename(file, '.ko')]), place.path('chosen'));
  const taken = files.find((chosen) => chosen.path.endsWith(file));
  t.true(statSync(taken?.source ?? '').size < 1 << 17);
});

interface Report {
  readonly form: string;
  readonly release: string;
  readonly boots: boolean;
  readonly modules: number;
  readonly taken: number;
  readonly findings: readonly { readonly text: string }[];
}
