// Fetches the first packages of a machine that has no apt yet: apt itself, and the library that Node.js needs.
import { createHash } from 'node:crypto';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { runtimeDependencies } from '../../../addons/dependency-walk.ts';
import { type AptSource, parseStanza } from '../../../formats/apt-sources.ts';
import { missingPackageError } from '../apt-errors.ts';
import { sourcesAt } from '../snapshots.ts';
import { decompress } from './decompress.ts';
import { download, withoutPassword } from './download.ts';
import { extractDeb } from './extract-deb.ts';
import { signedRelease } from './signed-release.ts';

const LIST_NAMES = ['Packages.xz', 'Packages.gz', 'Packages'].map((name) => `main/binary-amd64/${name}`);

/** The main suite of an archive. Every file is verified against the signed index before it is decompressed. */
export class DirectArchive {
  readonly #uri: string;
  readonly #signal: AbortSignal | undefined;
  /** The text of each package's entry, by name. */
  readonly #stanzas = new Map<string, string>();

  private constructor(uri: string, signal: AbortSignal | undefined) {
    this.#uri = uri.replace(/\/$/, '');
    this.#signal = signal;
  }

  /** Reads the package list of the first suite of the first source. @throws PlumpError PLUMP_FETCH */
  static async open(sources: readonly AptSource[], signal?: AbortSignal): Promise<DirectArchive> {
    const [source] = sourcesAt(sources, new Date()) as [AptSource];
    const [suite = ''] = source.suites;
    const hashes = await signedRelease(source, suite, signal);
    const archive = new DirectArchive(source.uri, signal);
    const name = LIST_NAMES.find((candidate) => hashes.has(candidate));
    if (name === undefined) throw new PlumpError('PLUMP_FETCH', `the archive's ${suite} has no packages for amd64`);
    const list = await decompress(name, await archive.#verified(`dists/${suite}/${name}`, hashes.get(name)));
    for (const stanza of list.toString().split('\n\n'))
      archive.#stanzas.set(/^Package: (\S+)/m.exec(stanza)?.[1] ?? '', stanza);
    return archive;
  }

  /** Returns the names of these packages and of those that their programs need. */
  withDependencies(names: readonly string[]): string[] {
    const field = (stanza: string, name: RegExp) => [...stanza.matchAll(name)].map(([, value]) => value).join(',');
    const available = [...this.#stanzas].map(([name, stanza]) => ({
      name,
      depends: field(stanza, /^(?:Pre-)?Depends: (.*)$/gm),
      provides: field(stanza, /^Provides: (.*)$/gm),
    }));
    return runtimeDependencies(names, available);
  }

  /** Downloads packages, and unpacks their files into a directory. @throws PlumpError PLUMP_FETCH */
  async unpack(names: readonly string[], directory: string): Promise<void> {
    for (const name of names) {
      const { Filename: file, Sha256: hash } = parseStanza(this.#stanzas.get(name) ?? '');
      if (file === undefined) throw missingPackageError(name);
      await extractDeb(await this.#verified(file, hash), file, directory);
    }
  }

  async #verified(file: string, hash: string | undefined): Promise<Buffer> {
    const url = `${this.#uri}/${file}`;
    const bytes = await download(url, this.#signal);
    if (bytes !== undefined && createHash('sha256').update(bytes).digest('hex') === hash) return bytes;
    const problem = bytes === undefined ? 'does not exist' : 'does not match the signed index';
    throw new PlumpError('PLUMP_FETCH', `${withoutPassword(url)} ${problem}`, {
      hint: 'the mirror may be in the middle of an update; try again later, or use another one',
    });
  }
}
