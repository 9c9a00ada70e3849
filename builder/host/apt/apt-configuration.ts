// Writes the configuration of a private apt root.
import { rename, writeFile } from 'node:fs/promises';
import path from 'node:path';

/** The sources that the package lists of an apt root were fetched from. */
export const SOURCES_FILE = 'etc/plumpos.sources';

/** Writes apt.conf and an empty package database into the directory of an apt root. */
export async function writeAptConfiguration(directory: string, foreign?: string): Promise<void> {
  const quotedPath = (part: string) => JSON.stringify(path.join(directory, part));
  await writeFile(path.join(directory, 'status'), '');
  // Disable the host's hooks, which would act on the host. Its other settings (proxies, certificates) are inherited.
  const lines = [
    '#clear APT::Update::Pre-Invoke;',
    '#clear APT::Update::Post-Invoke;',
    '#clear APT::Update::Post-Invoke-Success;',
    '#clear DPkg::Post-Invoke;',
    '#clear APT::Default-Release;',
    `Dir::State ${quotedPath('')};`,
    `Dir::State::status ${quotedPath('status')};`,
    `Dir::State::lists ${quotedPath('lists')};`,
    `Dir::Cache ${quotedPath('')};`,
    `Dir::Cache::archives ${quotedPath('archives')};`,
    `Dir::Etc::sourcelist ${quotedPath(SOURCES_FILE)};`,
    'Dir::Etc::sourceparts "-";',
    'Dir::Etc::preferences "-";',
    'Dir::Etc::preferencesparts "-";',
    'APT::Architecture "amd64";',
    '#clear APT::Architectures;',
    `APT::Architectures { "amd64"; ${foreign === undefined ? '' : `"${foreign}"; `}};`,
    'APT::Sandbox::User "";',
    'APT::Install-Suggests "false";',
    'Acquire::ForceHash "sha256";',
    'Acquire::Languages "none";',
    'Acquire::Progress::Ignore::ShowErrorText "true";',
    'Debug::NoLocking "true";',
  ];
  // Another process may be reading the file.
  const file = path.join(directory, 'etc/apt.conf');
  await writeFile(`${file}.new`, `${lines.join('\n')}\n`);
  await rename(`${file}.new`, file);
}
