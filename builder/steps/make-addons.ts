// The build step that packs and caches the add-ons.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { readAddonRecord } from '../addons/addon-record.ts';
import { SQUASHFS_RECIPE } from '../host/squashfs.ts';
import type { StepReport } from '../progress/build-progress.ts';
import { allTarballs, type BuildContext, made, stepName } from './build-context.ts';
import { collectFirmware } from './kernel/collect-firmware.ts';
import { FILE_LIST } from './kernel/kernel-part.ts';
import { packAddons } from './pack-addons.ts';
import { addonIdentity, overlayIdentity } from './read-addons.ts';
import { createMediaContext } from './media/create-media-context.ts';

/** The warnings are cached with the result, so that every build repeats them. */
const WARNINGS_FILE = 'warnings.json';

/** Merges the add-on tarballs and the overlay into addons.squashfs, if there are any. */
export async function makeAddons(context: BuildContext, report: StepReport): Promise<string | undefined> {
  const { plan, cache } = context;
  if (plan.options.firmware || plan.options.wifi !== undefined) await collectFirmware(context, report);
  const addons = { ...plan.addons, tarballs: allTarballs(context) };
  const { tarballs, overlay } = addons;
  for (const text of addons.warnings) report.warn(text);
  await warnOfOtherSystems(context, report);
  if (tarballs.length === 0 && overlay === undefined) return 'none';
  // An add-on may bring its own copy of the firmware that the image has.
  const base = new Map([...made(context, 'tree').kinds()].filter(([file]) => !file.startsWith('usr/lib/firmware/')));
  const files = await Promise.all(tarballs.map(addonIdentity));
  const inputs = {
    tarballs: files,
    overlay: overlay === undefined ? '' : await overlayIdentity(overlay),
    base: createHash('sha256')
      .update(JSON.stringify([...base]))
      .digest('hex'),
    epoch: plan.list.epoch,
    compress: plan.options.compress,
    squashfs: SQUASHFS_RECIPE[plan.options.compress],
    suite: plan.suite,
    recipe: 6,
  };
  const result = await cache.result(stepName(context, 'addons'), inputs, async (directory) => {
    const out = path.join(directory, 'addons.squashfs');
    const packed = await packAddons(
      createMediaContext(context, directory),
      addons,
      { suite: plan.suite, paths: base },
      out,
    );
    await writeFile(path.join(directory, FILE_LIST), JSON.stringify(packed.files));
    await writeFile(path.join(directory, WARNINGS_FILE), JSON.stringify(packed.warnings));
  });
  for (const warning of JSON.parse(await readFile(path.join(result.folder, WARNINGS_FILE), 'utf8')) as string[])
    report.warn(warning);
  const file = path.join(result.folder, 'addons.squashfs');
  context.addons = existsSync(file) ? file : undefined;
  return result.why;
}

/** The libraries in an add-on of `package add` fit only the image that it was made for. */
async function warnOfOtherSystems({ plan }: BuildContext, report: StepReport): Promise<void> {
  for (const { path: tarball, where } of plan.addons.tarballs) {
    const record = await readAddonRecord(tarball);
    if (record === undefined || (record.suite === plan.suite && plan.options.arch === 'amd64')) continue;
    const advice =
      plan.options.arch === 'amd64' ? `add it again with --suite ${plan.suite}` : 'use another --packages DIR';
    report.warn(`${where}: ${record.name} was made for the 64-bit image of Debian ${record.suite}; ${advice}`);
  }
}
