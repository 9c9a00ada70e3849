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
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Waiting } from '../busy-server.ts';

const LIST_NAMES = ['Packages.xz', 'Packages.gz', 'Packages'].map((name) => `main/binary-amd64/${name}`);

interface Options extends Waiting {
  /** A directory that keeps each verified file for the next attempt. */
  readonly keptIn?: string;
}

/** The main suite of an archive. Every file is verified against the signed index before it is decompressed. */
export class DirectArchive {
  readonly #uri: string;
  readonly #options: Options;
  /** The text of each package's entry, by name. */
  readonly #stanzas = new Map<string, string>();

  private constructor(uri: string, options: Options) {
    this.#uri = uri.replace(/\/$/, '');
    this.#options = options;
  }

  /** Reads the package list of the first suite of the first source. @throws PlumpError PLUMP_FETCH */
  static async open(sources: readonly AptSource[], options: Options = {}): Promise<DirectArchive> {
    const [source] = sourcesAt(sources, new Date()) as [AptSource];
    const [suite = ''] = source.suites;
    const { hashes, hasByHash } = await signedRelease(source, suite, options);
    const archive = new DirectArchive(source.uri, options);
    const name = LIST_NAMES.find((candidate) => hashes.has(candidate));
    if (name === undefined) throw new PlumpError('PLUMP_FETCH', `the archive's ${suite} has no packages for amd64`);
    const [file, hash] = [`dists/${suite}/${name}`, hashes.get(name)];
    const byHash = hasByHash ? [`${path.dirname(file)}/by-hash/SHA256/${hash}`] : [];
    const list = await decompress(name, await archive.#verified(file, hash, byHash));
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

  /** @param preferred other names of the file, which are tried first */
  async #verified(file: string, hash: string | undefined, preferred: readonly string[] = []): Promise<Buffer> {
    const { keptIn } = this.#options;
    const isIntact = (bytes?: Buffer): bytes is Buffer =>
      bytes !== undefined && createHash('sha256').update(bytes).digest('hex') === hash;
    const copy = keptIn && path.join(keptIn, `${hash?.slice(-12)}-${path.basename(file)}`);
    const kept = copy ? await readFile(copy).catch(() => undefined) : undefined;
    if (isIntact(kept)) return kept;
    let problem = '';
    for (const name of [...preferred, file]) {
      const bytes = await download(`${this.#uri}/${name}`, this.#options);
      problem = bytes === undefined ? 'does not exist' : 'does not match the signed index';
      if (!isIntact(bytes)) continue;
      if (copy) await mkdir(path.dirname(copy), { recursive: true }).then(() => writeFile(copy, bytes));
      return bytes;
    }
    throw new PlumpError('PLUMP_FETCH', `${withoutPassword(`${this.#uri}/${file}`)} ${problem}`, {
      hint: 'the mirror may be in the middle of an update; try again later, or use another one',
    });
  }
}
