// Generates the entries of dpkg's database for packages that are unpacked but not yet configured.

import { PlumpError } from '#runtime/common/base/errors.ts';

/** The control files of a package by name, such as `control`, `postinst` and `triggers`. */
export type ControlFiles = ReadonlyMap<string, Buffer>;

export interface DpkgRecord {
  /** Its stanza of /var/lib/dpkg/status. */
  readonly stanza: string;
  /** The prefix of its files in /var/lib/dpkg/info: `NAME`, or `NAME:ARCHITECTURE` for `Multi-Arch: same`. */
  readonly stem: string;
  /** The file and named triggers that it is interested in, as lines for /var/lib/dpkg/triggers/. */
  readonly triggers: readonly { readonly on: string; readonly line: string }[];
}

/** Pure. Follows deb-control(5), deb-triggers(5) and the database that `dpkg --unpack` writes. */
export function dpkgRecord(files: ControlFiles, where: string): DpkgRecord {
  const control = files.get('control')?.toString().trimEnd();
  const field = (name: string) => new RegExp(`^${name}: *(.*)$`, 'mi').exec(control ?? '')?.[1]?.trim();
  const name = field('Package');
  if (control === undefined || name === undefined)
    throw new PlumpError('PLUMP_PACKAGE', `${where} is not a Debian package: it has no control file`);
  const stem = field('Multi-Arch') === 'same' ? `${name}:${field('Architecture')}` : name;
  const stanza = control.replace(/^(Package:.*)$/m, '$1\nStatus: install ok unpacked');
  return { stanza: `${stanza}\n`, stem, triggers: interests(files.get('triggers')?.toString() ?? '', stem) };
}

function interests(text: string, stem: string): DpkgRecord['triggers'] {
  return text.split('\n').flatMap((line) => {
    const [, kind = '', on = ''] = /^interest(-await|-noawait)?\s+(\S+)/.exec(line.trim()) ?? [];
    if (on === '') return [];
    const who = `${stem}${kind === '-noawait' ? '/noawait' : ''}`;
    return [{ on, line: on.startsWith('/') ? `${on} ${who}` : who }];
  });
}

/** Files of /var/lib/dpkg/triggers by name. */
export function triggerFiles(records: readonly DpkgRecord[]): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  for (const { on, line } of records.flatMap((record) => record.triggers)) {
    const name = on.startsWith('/') ? 'File' : on;
    files.set(name, `${files.get(name) ?? ''}${line}\n`);
  }
  return files;
}
