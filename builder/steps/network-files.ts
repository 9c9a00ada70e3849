// Adds what network cards need beside their drivers to the root file system: Realtek's firmware and the Wi-Fi programs.
import { globSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { messageOf } from '#runtime/common/base/errors.ts';
import { withCurrentPackages } from '../host/apt/moving-archive.ts';
import { isPartUnavailable } from '../host/apt/busy-server.ts';
import type { StepReport } from '../progress/build-progress.ts';
import { type BuildContext, made } from './build-context.ts';
import { firmwareDirectory, openFirmwareApt } from './kernel/collect-firmware.ts';
import { unpackHeadProgram } from './programs/head-program.ts';
import { type UnpackedPackage, unpackPackages } from './unpack-packages.ts';

const WIFI_DIRECTORY = 'usr/lib/plumpos/wifi';

/**
 * Realtek's NICs are in most cheap PCs, and some get no link or only 100 Mbit/s without their 50 kB of firmware. A mirror
 * without that component must not stop the build.
 */
export async function addRealtekFirmware(context: BuildContext, report: StepReport): Promise<void> {
  try {
    const apt = await openFirmwareApt(context, ['non-free-firmware'], report);
    const unpack = async () => unpackPackages(context.cacheFolder, apt, await apt.exact(['firmware-realtek']));
    const [pkg] = (await withCurrentPackages(unpack)) as [UnpackedPackage];
    const add = (file: string, source: string) =>
      made(context, 'tree').add(file, { kind: 'file', mode: 0o644, source: realpathSync(source), owner: pkg.name });
    const cwd = firmwareDirectory(pkg);
    for (const file of globSync('rtl_nic/*', { cwd })) add(`usr/lib/firmware/${file}`, path.join(cwd, file));
    add(
      `usr/share/licenses/${pkg.name}/rtl_nic-copyright`,
      path.join(pkg.folder, 'usr/share/doc', pkg.name, 'copyright'),
    );
    addPackages(context, [pkg]);
  } catch (error) {
    context.signal.throwIfAborted();
    if (!isPartUnavailable(error)) throw error;
    report.warn(`the image lacks the firmware of Realtek's NICs, which is in non-free-firmware: ${messageOf(error)}`);
  }
}

/** The libraries have a directory of their own, so that they conflict with no add-on. */
export async function addWifiPrograms(context: BuildContext): Promise<void> {
  const tree = made(context, 'tree');
  const add = (name: string, source: string, owner: string, mode = 0o755) =>
    tree.add(`${WIFI_DIRECTORY}/${name}`, { kind: 'file', mode, source, owner });
  for (const [owner, name] of Object.entries({ wpasupplicant: 'wpa_supplicant', iw: 'iw' })) {
    const found = await unpackHeadProgram(context.cacheFolder, made(context, 'apt'), owner, name);
    add(name, found.program, owner);
    for (const library of found.libraries)
      if (!tree.has(`usr/lib/x86_64-linux-gnu/${library.soname}`))
        add(`lib/${library.soname}`, library.file, library.owner);
    for (const [pkg, file] of found.copyrights) add(`licenses/${pkg}/copyright`, file, pkg, 0o644);
    addPackages(context, found.packages);
  }
  const source = path.join(context.plan.root, 'rootfs/wifi/service');
  tree.add('etc/plumpos/services/plumpos-wifi', { kind: 'file', mode: 0o755, source, owner: 'plumpos' });
}

/** The manifest and `--sources` take the packages from the context. */
function addPackages(context: BuildContext, packages: readonly UnpackedPackage[]): void {
  const known = made(context, 'packages');
  context.packages = [...known, ...packages.filter(({ name }) => !known.some((other) => other.name === name))];
}
