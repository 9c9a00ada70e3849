// Runs apt on a lab's head with the package under test.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { finalFolder } from '../builder/boots.ts';
import type { Ended, LabUnderTest } from '../lab/lab.ts';

export const DEB = path.join(finalFolder, 'plumpos.deb');

export function apt(lab: LabUnderTest, ...args: string[]): Promise<Ended> {
  lab.hangUp();
  return lab.exec('head', ['env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get', '-y', ...args]);
}

/** Returns the package's state and version, followed by what dpkg finds wrong with its database and its files. */
export function packageState(lab: LabUnderTest): Promise<string> {
  const query = "dpkg-query -W -f '${db:Status-Status} ${Version}\\n' plumpos";
  return lab.on('head', 'sh', '-c', `${query}; dpkg --audit plumpos; dpkg --verify plumpos 2>/dev/null; true`);
}

/** Waits until the head's agent has joined and can run jobs. */
export async function headIsReady(lab: LabUnderTest): Promise<void> {
  await lab.until(
    () => lab.exec('head', ['plumpos', 'ps']),
    ({ status }) => status === 0,
  );
}

/** Returns the path of a package of the version 8, which has one more file. */
export async function newerPackage(lab: LabUnderTest): Promise<string> {
  const tree = lab.file('newer');
  mkdirSync(tree);
  await execa('dpkg-deb', ['--raw-extract', DEB, tree]);
  const control = path.join(tree, 'DEBIAN/control');
  writeFileSync(control, readFileSync(control, 'utf8').replace(/^Version: .*/m, 'Version: 8'));
  writeFileSync(path.join(tree, 'usr/lib/plumpos/newer'), '');
  await execa('dpkg-deb', ['--root-owner-group', '-Zzstd', '-z1', '--build', tree, `${tree}.deb`]);
  rmSync(tree, { recursive: true });
  return `${tree}.deb`;
}
