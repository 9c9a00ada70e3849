// Resolves and downloads Debian packages with a private apt configuration in the cache.
import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { hash } from 'node:crypto';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { lock } from '../../cache/lock.ts';
import { touch } from '../../cache/touch.ts';
import { type AptSource, type ArchiveKind, formatDeb822 } from '../../formats/apt-sources.ts';
import {
  type DebReference,
  parseFailedFetches,
  parsePrintUris,
  parseSourceUris,
  type SourceFile,
} from '../../formats/print-uris.ts';
import { writeAptConfiguration } from './apt-configuration.ts';
import { aptError, aptErrorLines, missingPackageError, onlyOptionalFailed } from './apt-errors.ts';
import { run, toolEnvironment } from '../exec.ts';
import { verifyDeb } from './verify-deb.ts';

export interface AptRootOptions {
  /** The cache directory. */
  readonly cache: string;
  readonly sources: readonly AptSource[];
  /** Defaults to binary packages. */
  readonly kind?: ArchiveKind;
  /** A second architecture, whose packages are named like `musl-dev:i386`. */
  readonly foreign?: 'i386';
  readonly signal?: AbortSignal | undefined;
  /** Reports slow operations. */
  notice(text: string): void;
  /** Refresh the package lists regardless of their age, and verify the hashes of cached packages. */
  readonly fresh?: boolean;
}

const MAX_LIST_AGE_MS = 24 * 3600 * 1000;

/** The proxy variables that the user's own apt-get would use. */
function proxies(): Record<string, string> {
  const named = Object.entries(process.env).filter(([name]) => /^(https?|ftp|no)_proxy$/i.test(name));
  return Object.fromEntries(named.map(([name, value]) => [name, value ?? '']));
}

/**
 * A private apt instance. It uses the host's sources, proxies and keys, but its own suite and package lists and an
 * empty package database. It needs no privileges and changes nothing outside the cache.
 */
export class AptRoot {
  readonly #options: AptRootOptions;
  readonly #directory: string;
  readonly #debs: string;

  private constructor(options: AptRootOptions) {
    this.#options = options;
    const stanzas = options.sources.map((source) => formatDeb822(source, options.kind));
    const identity = hash('sha256', stanzas.join('\n') + (options.foreign ?? '')).slice(0, 12);
    this.#directory = path.join(options.cache, 'apt', identity);
    this.#debs = path.join(options.cache, 'debs');
  }

  /** @throws PlumpError PLUMP_FETCH if no package lists are cached or reachable. */
  static async open(options: AptRootOptions): Promise<AptRoot> {
    const root = new AptRoot(options);
    for (const part of ['lists/partial', 'archives/partial', 'etc'])
      await mkdir(path.join(root.#directory, part), { recursive: true });
    await mkdir(root.#debs, { recursive: true });
    await using _lock = await lock(path.join(root.#directory, 'lock'), options);
    await writeAptConfiguration(root.#directory, options.sources, options.kind ?? 'deb', options.foreign);
    await root.#refresh();
    return root;
  }

  /** Whether packages must be unpacked again even if the cache has them. */
  get fresh(): boolean {
    return this.#options.fresh === true;
  }

  notice(text: string): void {
    this.#options.notice(text);
  }

  /** A hash of the package lists. With the same stamp, a request resolves to the same packages. */
  get stamp(): Promise<string> {
    return readFile(path.join(this.#directory, 'stamp'), 'utf8');
  }

  /** When the package lists were fetched, in milliseconds since 1970. */
  get fetchedAtMs(): Promise<number> {
    return stat(path.join(this.#directory, 'stamp')).then(({ mtimeMs }) => Math.floor(mtimeMs));
  }

  /** Whether the package lists include those of a security archive. */
  async hasSecurityUpdates(): Promise<boolean> {
    return (await readdir(path.join(this.#directory, 'lists'))).some((name) => /-security_(In)?Release$/.test(name));
  }

  /** Resolves the packages and all their dependencies, as apt would on an empty machine. */
  async closure(packages: readonly string[]): Promise<DebReference[]> {
    return this.#resolve(['install', '--yes', '--no-install-recommends', '--print-uris', '-qq', ...packages], packages);
  }

  /** Resolves only the named packages. */
  async exact(packages: readonly string[]): Promise<DebReference[]> {
    return this.#resolve(['download', '--print-uris', '-qq', ...packages], packages);
  }

  /**
   * Downloads the packages that are not in the cache yet. apt verifies their hashes.
   * @returns the paths of all packages, in the order given.
   * @throws PlumpError PLUMP_FETCH
   */
  async fetch(wanted: readonly DebReference[]): Promise<string[]> {
    const missing: DebReference[] = [];
    for (const deb of wanted) if (!(await this.#has(deb))) missing.push(deb);
    if (missing.length > 0) {
      const megabytes = missing.reduce((sum, deb) => sum + deb.size, 0) / 1e6;
      this.#options.notice(`fetching ${missing.length} Debian packages (${megabytes.toFixed(0)} MB)`);
      await this.#download(missing);
    }
    const files = wanted.map((deb) => this.#pathOf(deb));
    await touch(files);
    return files;
  }

  /**
   * Lists the files of a source package, by default of the newest version, or none if the archive lacks it. Needs a
   * root of kind deb-src.
   */
  async sourceFiles(name: string, version?: string): Promise<SourceFile[]> {
    const wanted = version === undefined ? name : `${name}=${version}`;
    const args = ['source', '--download-only', '--print-uris', '-qq', wanted];
    try {
      return parseSourceUris(await this.#apt(args));
    } catch (error) {
      if (/Unable to find a source package|Can not find version/.test(messageOf(error))) return [];
      throw error;
    }
  }

  /**
   * Downloads a source package into a directory, by default the newest version. apt verifies the hashes.
   * @returns the archive's response for each file that it lists but does not have. Empty on success.
   * @throws PlumpError PLUMP_FETCH for any other failure.
   */
  async downloadSource(name: string, version: string | undefined, directory: string): Promise<string[]> {
    try {
      const wanted = version === undefined ? name : `${name}=${version}`;
      await this.#apt(['source', '--download-only', '-qq', wanted], directory);
      return [];
    } catch (error) {
      const failed = parseFailedFetches(aptErrorLines(error));
      if (failed.length === 0 || !failed.every((failure) => failure.gone)) throw error;
      return failed.map((failure) => `${failure.file}: ${failure.answer}`);
    }
  }

  #pathOf(deb: DebReference): string {
    return path.join(this.#debs, `${deb.hash.slice(-12)}-${deb.file}`);
  }

  async #has(deb: DebReference): Promise<boolean> {
    return await verifyDeb(this.#pathOf(deb), deb, this.fresh);
  }

  async #download(missing: readonly DebReference[]): Promise<void> {
    const work = await mkdtemp(path.join(this.#debs, '.fetch-'));
    try {
      await this.#apt(
        [
          'download',
          '-qq',
          ...missing.map(
            (deb) => `${deb.name}:${deb.architecture === 'all' ? 'amd64' : deb.architecture}=${deb.version}`,
          ),
        ],
        work,
      );
      const downloaded = new Set(await readdir(work));
      for (const deb of missing) {
        if (!downloaded.has(deb.file)) throw new PlumpError('PLUMP_FETCH', `apt-get did not download ${deb.file}`);
        // apt gives the file its upload date, which would make sweepCache evict it.
        await touch([path.join(work, deb.file)]);
        await rename(path.join(work, deb.file), this.#pathOf(deb));
      }
    } finally {
      await rm(work, { recursive: true, force: true });
    }
  }

  /** apt takes about a second to resolve packages, so the result is cached for as long as the lists are unchanged. */
  async #resolve(args: readonly string[], packages: readonly string[]): Promise<DebReference[]> {
    const memo = path.join(
      this.#directory,
      `resolved-${hash('sha256', `${await this.stamp} ${args.join(' ')}`).slice(0, 16)}.json`,
    );
    const cached = await readFile(memo, 'utf8').catch(() => undefined);
    if (cached !== undefined) return JSON.parse(cached) as DebReference[];
    const found = parsePrintUris(await this.#apt(args));
    const unknownPackage = packages.find((name) => !found.some((deb) => deb.name === name.split(/[:=]/)[0]));
    if (unknownPackage !== undefined) throw missingPackageError(unknownPackage);
    await writeFile(`${memo}.${process.pid}`, JSON.stringify(found));
    await rename(`${memo}.${process.pid}`, memo);
    return found;
  }

  async #apt(args: readonly string[], cwd = this.#directory): Promise<string> {
    try {
      const { signal } = this.#options;
      const env = { ...toolEnvironment(), ...proxies() };
      const options = { cwd, env, maxBuffer: 64e6, ...(signal ? { cancelSignal: signal } : {}) };
      return (await run('apt-get', ['-c', path.join(this.#directory, 'etc/apt.conf'), ...args], options)).stdout;
    } catch (cause) {
      if (cause instanceof PlumpError && cause.code !== 'PLUMP_TOOL') throw cause;
      throw aptError(args[0] ?? '', cause);
    }
  }

  /** Refreshes package lists that are older than a day. If that fails, the old lists are used. */
  async #refresh(): Promise<void> {
    const stamp = path.join(this.#directory, 'stamp');
    const stampStats = await stat(stamp).catch(() => undefined);
    if (stampStats && !this.#options.fresh && Date.now() - stampStats.mtimeMs < MAX_LIST_AGE_MS) return;
    this.#options.notice('fetching the Debian package lists');
    try {
      await this.#apt(['update', '-q', '--error-on=any']).catch((error: unknown) => {
        if (!onlyOptionalFailed(error, this.#options.sources)) throw error;
      });
    } catch (error) {
      if (!stampStats) throw error;
      this.#options.notice('the package lists could not be refreshed; using the cached lists');
      return;
    }
    await writeFile(stamp, await this.#listsIdentity());
  }

  async #listsIdentity(): Promise<string> {
    const lists = path.join(this.#directory, 'lists');
    const names = (await readdir(lists)).filter((name) => name.endsWith('Release')).toSorted();
    const texts = await Promise.all(names.map((name) => readFile(path.join(lists, name))));
    return hash('sha256', Buffer.concat(texts)).slice(0, 16);
  }
}
