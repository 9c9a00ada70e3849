// Finds the keys of Debian's archive on this machine, and tells a user who lacks them how to get them.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

const KEYRINGS = ['gpg', 'pgp'].map((suffix) => `usr/share/keyrings/debian-archive-keyring.${suffix}`);
/** A key's user ID names its release, as in "(12/bookworm)". Debian 12's keys also sign the next two releases. */
const RECENT_KEY = /\((1[2-9]|[2-9]\d)\/[a-z]+\)/;

/** Returns the path of Debian's keyring, or undefined if the machine has none. */
export function debianKeyring(root = '/'): string | undefined {
  return KEYRINGS.map((file) => path.join(root, file)).find((file) => existsSync(file));
}

/** Returns the lines that say how to get Debian's keys, or none if the machine has recent ones. */
export function keyringSteps(root = '/'): string[] {
  const keyring = debianKeyring(root);
  if (keyring !== undefined && RECENT_KEY.test(readFileSync(keyring, 'latin1'))) return [];
  const download = 'download it from https://packages.debian.org/stable/debian-archive-keyring and run:';
  const installDownload = '  sudo apt install ./debian-archive-keyring_*_all.deb';
  if (keyring !== undefined)
    return [`This machine's package debian-archive-keyring is too old, so ${download}`, installDownload];
  return [
    "Install the keys of Debian's archive:",
    '  sudo apt install debian-archive-keyring',
    `If that version is from before 2023, as in Ubuntu 22.04, ${download}`,
    installDownload,
  ];
}
