// Implements `build --firmware` and `--wifi`: packs the firmware that the image's network drivers name as an add-on, and the CPU
// microcode for the initrd.
import { globSync, readFileSync, realpathSync, statSync, createReadStream, existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { writeTarball } from '../../addons/write-tarball.ts';
import { elfSection } from '../../formats/elf-section.ts';
import { AptRoot } from '../../host/apt/apt-root.ts';
import { debianSources } from '../../host/apt/debian-sources.ts';
import type { StepReport } from '../../progress/build-progress.ts';
import { type BuildContext, made } from '../build-context.ts';
import { earlyMicrocode } from './early-microcode.ts';
import { firmwareFor, undeclaredFirmware } from './firmware-names.ts';
import { type UnpackedPackage, unpackPackages } from '../unpack-packages.ts';

/** Debian's packages with firmware for wired NICs, in both Debian 12 and 13. */
const PACKAGES = ['realtek', 'misc-nonfree', 'linux-free', 'bnx2', 'bnx2x', 'qlogic', 'myricom', 'netxen'].map(
  (vendor) => `firmware-${vendor}`,
);
/** Those for Wi-Fi cards. Debian 12 has MediaTek's in misc-nonfree. */
const wifiPackages = (suite: string) => [
  ...['iwlwifi', 'atheros', 'ath9k-htc', 'brcm80211', 'realtek', 'misc-nonfree'].map((vendor) => `firmware-${vendor}`),
  ...(suite === 'bookworm' ? [] : ['firmware-mediatek']),
  'wireless-regdb',
];
const MICROCODE_PACKAGES = ['amd64-microcode', 'intel-microcode'];
const MICROCODE = 'microcode.cpio';
const TARBALL = 'firmware.tar.zst';
const SUMMARY = 'summary.txt';

/** Sets `firmware` and `microcode` in the context. The 32-bit kernel has no microcode loader. */
export async function collectFirmware(context: BuildContext, report: StepReport): Promise<void> {
  const { plan, cache, cacheFolder } = context;
  const { firmware, wifi, arch } = plan.options;
  const apt = await openFirmwareApt(context, ['main', 'non-free-firmware'], report);
  const hasMicrocode = firmware && arch === 'amd64';
  const names = [
    firmware ? PACKAGES : [],
    hasMicrocode ? MICROCODE_PACKAGES : [],
    wifi ? wifiPackages(plan.suite) : [],
  ];
  const debs = await apt.exact([...new Set(names.flat())]);
  const kernels = made(context, 'kernels').map(({ identity }) => identity);
  const inputs = { kernels, packages: debs.map(({ hash }) => hash), epoch: plan.list.epoch, recipe: 6 };
  const { folder } = await cache.result('firmware', inputs, async (directory) => {
    const named = await namedFirmware(context, path.join(directory, 'modules'));
    const packages = await unpackPackages(cacheFolder, apt, debs);
    const wanted = wifi ? [...named, ...undeclaredFirmware(named, packages.map(firmwareDirectory))] : named;
    await writeFile(path.join(directory, SUMMARY), await pack(wanted, packages, directory, plan.list.epoch));
    if (hasMicrocode)
      await writeFile(
        path.join(directory, MICROCODE),
        earlyMicrocode(packages.map(firmwareDirectory), plan.list.epoch),
      );
  });
  report.notice(await readFile(path.join(folder, SUMMARY), 'utf8'));
  for (const { name, version } of debs)
    if (MICROCODE_PACKAGES.includes(name)) report.notice(`added ${name} ${version}`);
  context.firmware = {
    file: TARBALL,
    path: path.join(folder, TARBALL),
    where: firmware ? '--firmware' : '--wifi',
    line: 0,
    replace: false,
  };
  context.microcode = hasMicrocode ? path.join(folder, MICROCODE) : undefined;
}

export function openFirmwareApt(
  context: BuildContext,
  components: readonly string[],
  report: StepReport,
): Promise<AptRoot> {
  const { plan, cacheFolder: cache, signal } = context;
  const { mirror, keyring, 'no-cache': fresh } = plan.options;
  const sources = debianSources({ suite: plan.suite, mirror, keyring }).map((source) => ({ ...source, components }));
  return AptRoot.open({ cache, sources, signal, fresh, notice: (text) => report.notice(text), wantsAllSuites: true });
}

export function firmwareDirectory({ folder }: UnpackedPackage): string {
  return ['usr/lib/firmware', 'lib/firmware'].map((part) => path.join(folder, part)).find(existsSync) ?? folder;
}

/** Returns the `firmware=` entries of the network drivers among the image's modules. They may contain wildcards. */
async function namedFirmware(context: BuildContext, scratch: string): Promise<string[]> {
  const names = new Set<string>();
  const directories = [context.plan.options.firmware ? 'drivers/net' : 'drivers/net/wireless', 'net/wireless'];
  for (const { modules, release } of made(context, 'kernels')) {
    const drivers = directories.map((directory) => `usr/lib/modules/${release}/kernel/${directory}`);
    await made(context, 'tools').run('unsquashfs', ['-quiet', '-no-progress', '-dest', scratch, modules, ...drivers]);
    for (const file of globSync('**/*.ko', { cwd: scratch })) {
      const info = elfSection(readFileSync(path.join(scratch, file)), '.modinfo')?.bytes?.toString('latin1') ?? '';
      for (const entry of info.split('\0'))
        if (entry.startsWith('firmware=')) names.add(entry.slice('firmware='.length));
    }
    await rm(scratch, { recursive: true, force: true });
  }
  return [...names].filter((name) => !name.split('/').includes('..')).toSorted();
}

/** Writes the tarball, with the licence of each package that contributes, and returns a line for the user. */
async function pack(
  wanted: readonly string[],
  packages: readonly UnpackedPackage[],
  directory: string,
  mtime: number,
): Promise<string> {
  const files = new Map<string, string>();
  const found = new Set<string>();
  for (const pkg of packages) {
    const { name, folder } = pkg;
    const cwd = firmwareDirectory(pkg);
    const addLicence = () =>
      files.set(`usr/share/licenses/${name}/copyright`, path.join(folder, 'usr/share/doc', name, 'copyright'));
    if (MICROCODE_PACKAGES.includes(name)) addLicence();
    for (const pattern of wanted)
      for (const [file, source] of firmwareFor(pattern, cwd)) {
        found.add(pattern);
        files.set(`usr/lib/firmware/${file}`, realpathSync(path.join(cwd, source)));
        addLicence();
      }
  }
  await writeTarball(path.join(directory, TARBALL), async (tar) => {
    for (const [file, source] of [...files].toSorted(([a], [b]) => (a < b ? -1 : 1)))
      await tar.file(file, { mode: 0o644, mtime }, statSync(source).size, createReadStream(source));
  });
  const missing = wanted.filter((name) => !found.has(name));
  const rest =
    missing.length === 0 ? '' : `; not found: ${missing.slice(0, 8).join(' ')}${missing.length > 8 ? ' …' : ''}`;
  return `added ${found.size} of the ${wanted.length} firmware files that the network drivers name${rest}`;
}
