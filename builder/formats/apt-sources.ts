// Reads and writes apt's source lists in both formats of sources.list(5).

/** One package archive. The architectures are left out because the builder sets its own. */
export interface AptSource {
  readonly uri: string;
  readonly suites: readonly string[];
  readonly components: readonly string[];
  /** The remaining fields (Signed-By, Trusted and others), by their deb822 names. */
  readonly fields: Readonly<Record<string, string>>;
  /** Whether the archive may lack these suites. */
  readonly optional?: boolean;
  /** A notice for each time that its package lists are fetched. */
  readonly remark?: string;
}

/** Parses the one-line format. Everything except `deb` lines is skipped. */
export function parseOneLine(text: string): AptSource[] {
  return text.split('\n').flatMap((line) => {
    const found = /^\s*deb\s+(?:\[([^\]]*)\]\s+)?(\S+)\s+(\S+)\s*([^#]*)/.exec(line);
    if (!found) return [];
    const [, options = '', uri = '', suite = '', components = ''] = found;
    const fields = Object.fromEntries(
      options
        .split(/\s+/)
        .filter((option) => option.includes('='))
        .map((option) => [fieldName(option.slice(0, option.indexOf('='))), option.slice(option.indexOf('=') + 1)]),
    );
    return [{ uri, suites: [suite], components: splitFields(components), fields: withoutArchitectures(fields) }];
  });
}

/** Parses the deb822 format. Disabled and source-only stanzas are skipped. */
export function parseDeb822(text: string): AptSource[] {
  return text.split(/\n(?:[ \t]*\n)+/).flatMap((stanza) => {
    const fields = parseStanza(stanza);
    const { Types, URIs, Suites, Components, Enabled, ...others } = fields;
    if (!splitFields(Types).includes('deb') || /^no$/i.test(Enabled ?? '')) return [];
    const rest = {
      suites: splitFields(Suites),
      components: splitFields(Components),
      fields: withoutArchitectures(others),
    };
    return splitFields(URIs).map((uri) => ({ uri, ...rest }));
  });
}

/**
 * Parses `Name: value` lines. An indented line continues the previous value, and `#` starts a comment.
 * Names are spelled as in `Valid-Until` and `Sha256`.
 */
export function parseStanza(stanza: string): Record<string, string> {
  const fields: Record<string, string> = {};
  let last: string | undefined;
  for (const line of stanza.split('\n')) {
    if (line.startsWith('#') || line.trim() === '') continue;
    const found = /^([A-Za-z0-9-]+):\s*(.*)$/.exec(line);
    if (found) {
      last = fieldName(found[1] ?? '');
      fields[last] = found[2] ?? '';
    } else if (last !== undefined) fields[last] += `\n${line}`;
  }
  return fields;
}

/** Whether an archive is asked for binary packages or for source packages. */
export type ArchiveKind = 'deb' | 'deb-src';

/** Formats a source as a deb822 stanza. */
export function formatDeb822(source: AptSource, kind: ArchiveKind = 'deb'): string {
  const fields = {
    Types: kind,
    URIs: source.uri,
    Suites: source.suites.join(' '),
    Components: source.components.join(' '),
    ...source.fields,
  };
  return Object.entries(fields)
    .map(([name, value]) => `${name}: ${value}\n`)
    .join('');
}

const SPELLING: Record<string, string> = {
  types: 'Types',
  uris: 'URIs',
  suites: 'Suites',
  components: 'Components',
  enabled: 'Enabled',
  'signed-by': 'Signed-By',
};

function fieldName(name: string): string {
  const lower = name.toLowerCase();
  return SPELLING[lower] ?? lower.replace(/(^|-)[a-z]/g, (letter) => letter.toUpperCase());
}

function withoutArchitectures(fields: Record<string, string>): Record<string, string> {
  const ignored = ['Architectures', 'Arch', 'Languages', 'Lang', 'Targets', 'Target', 'Pdiffs', 'By-Hash'];
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !ignored.includes(name)));
}

function splitFields(text: string | undefined): string[] {
  return (text ?? '').split(/\s+/).filter((field) => field !== '');
}
