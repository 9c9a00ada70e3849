// Writes the scripts with which apt and dpkg run from a tool tree. Both start further programs by themselves.
import { existsSync, readdirSync } from 'node:fs';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { getCACertificates } from 'node:tls';
import { shellWord } from '#runtime/common/base/shell-word.ts';
import type { Tools } from '../tool-tree.ts';

export const STATE_FILE = 'state.json';

/** The tool tree that the scripts start, and its Debian suite. */
export interface LauncherState {
  readonly tree: string;
  readonly suite: string;
}

/** These are in `bin/`, which joins the PATH of the builder. */
const PROGRAMS = ['apt-get', 'dpkg-deb'];
/** These are in `libexec/`, which only the programs above search. */
const HELPERS = { 'apt-config': 'apt-config', awk: 'mawk', cmp: 'cmp', dpkg: 'dpkg', gpgv: 'gpgv', tar: 'tar' };
const METHODS = 'usr/lib/apt/methods';

/** Each file is replaced atomically, because other builds may be using them. The state comes last. */
export async function writeLaunchers(directory: string, tools: Tools, suite: string): Promise<void> {
  const state: LauncherState = { tree: tools.root, suite };
  const files = new Map([
    ...scripts(directory, tools),
    ['apt.conf', configuration(directory, tools)],
    // Debian's TLS library looks for the certificate authorities only where Debian has them.
    ['certificates.pem', [...getCACertificates('system'), ...getCACertificates('default')].join('\n')],
    [STATE_FILE, JSON.stringify(state)],
  ]);
  for (const [name, text] of files) {
    const file = path.join(directory, name);
    await mkdir(path.dirname(file), { recursive: true });
    await writeFile(`${file}.new`, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
    await rename(`${file}.new`, file);
  }
}

function scripts(directory: string, tools: Tools): [string, string][] {
  const environment = `export APT_CONFIG=${shellWord(`${directory}/apt.conf`)} PATH=${shellWord(`${directory}/libexec`)}:"$PATH"`;
  const launcher = (program: string) => {
    const { file, args } = tools.command(program);
    return `#!/bin/sh\n${environment}\nexec ${[file, ...args].map(shellWord).join(' ')} "$@"\n`;
  };
  const entry = (name: string, program: string): [string, string] => [name, launcher(program)];
  return [
    ...PROGRAMS.map((name) => entry(`bin/${name}`, name)),
    ...Object.entries(HELPERS).map(([name, program]) => entry(`libexec/${name}`, program)),
    ...readdirSync(tools.path(METHODS)).map((name) => entry(`methods/${name}`, `${METHODS}/${name}`)),
  ];
}

function configuration(directory: string, tools: Tools): string {
  const aptKey = path.join(tools.root, 'usr/bin/apt-key');
  const settings = {
    'Dir::Bin::methods': `${directory}/methods`,
    'Dir::Bin::dpkg': `${directory}/libexec/dpkg`,
    // apt 2 verifies through this shell script. With the next setting, apt 3 uses gpgv instead of /usr/bin/sqv.
    ...(existsSync(aptKey) && { 'Dir::Bin::apt-key': aptKey }),
    'APT::Key::GPGVCommand': `${directory}/libexec/gpgv`,
    'Dir::dpkg::cputable': tools.path('usr/share/dpkg/cputable'),
    'Dir::dpkg::tupletable': tools.path('usr/share/dpkg/tupletable'),
    'Acquire::https::CaInfo': `${directory}/certificates.pem`,
  };
  return Object.entries(settings)
    .map(([name, value]) => `${name} ${JSON.stringify(value)};\n`)
    .join('');
}
