// Provides the busybox binary that the image contains.

import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { openApt } from '#builder/host/open-tools.ts';
import { findBusybox } from '#builder/steps/find-busybox.ts';
import { unpackPackages } from '#builder/steps/unpack-packages.ts';
import { prepared } from '../common/prepared.ts';

export function busybox(): Promise<string> {
  return prepared('busybox', unpackBusybox);
}

async function unpackBusybox(): Promise<string> {
  const apt = await openApt({ env: process.env, notice: () => {} });
  const packages = await unpackPackages(cacheFolder(process.env), apt, await apt.exact(['busybox-static']));
  return findBusybox(packages);
}
