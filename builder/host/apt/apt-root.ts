// Resolves and downloads Debian packages with a private apt configuration in the cache.
import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { hash } from 'node:crypto';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { lock } from '../../cache/lock.ts';
import { touch } from '../../cache/touch.ts';
import { type AptSource, formatDeb822 } from '../../formats/apt-sources.ts';
import {
  type DebReference,
  parseFailedFetches,
  parsePrintUris,
  parseSourceUris,
  type SourceFile,
} from '../../formats/print-uris.ts';
import { SOURCES_FILE, writeAptConfiguration } from './apt-configuration.ts';
import {
  aptError,
  aptErrorLines,
  busyAnswer,
  failedOptionalSources,
  missingPackageError,
  unusableSuites,
} from './apt-errors.ts';
import type { AptRootOptions } from './apt-options.ts';
import { OWN_KEYS } from './debian-keyring.ts';
import { run, toolEnvironment } from '../exec.ts';
import { provideApt, updateFetchedApt } from './fetched-apt.ts';
import { ReplacedPackageError } from './moving-archive.ts';
import { slowSourceRemark, sourcesAt } from './snapshots.ts';
import { verifyDownload } from './verify-download.ts';
import { existsSync } from 'node:fs';
import { BusyServerError, whileBusy } from './busy-server.ts';
import { retryAfterAt } from './direct/download.ts';

const MAX_LIST_AGE_MS = 24 * 3600 * 1000;
/** This file exists while the package lists lack an optional suite. */
const INCOMPLETE = 'incomplete';

function requestFor({ name, architecture, version }: DebReference): string {
  return `${name}:${architecture === 'all' ? 'amd64' : architecture}=${version}`;
}

function firstLine(error: unknown): string {
  return messageOf(error).split('\n')[0] ?? '';
}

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
    // The cached lists must still be found after the repository has moved.
    const stanzas = options.sources.map((source) => formatDeb822(source, options.kind).replace(`,${OWN_KEYS}`, ''));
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
    await provideApt(options);
    await root.#refresh(
      root.fresh || (options.wantsAllSuites === true && existsSync(path.join(root.#directory, INCOMPLETE))),
    );
    await updateFetchedApt(root, options);
    return root;
  }

  /** Returns the same root with another receiver of its notices. */
  withNotices(notice: (text: string) => void): AptRoot {
    return new AptRoot({ ...this.#options, notice });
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
   * Downloads the packages of which the cache has no intact copy. apt verifies their hashes.
   * @returns the paths of all packages, in the order given.
   * @throws PlumpError PLUMP_FETCH, which is a ReplacedPackageError if the caller should resolve its packages again.
   */
  async fetch(wanted: readonly DebReference[]): Promise<string[]> {
    const missing: DebReference[] = [];
    for (const deb of wanted) if (!(await verifyDownload(this.#pathOf(deb), deb))) missing.push(deb);
    if (missing.length > 0) {
      const megabytes = missing.reduce((sum, deb) => sum + deb.size, 0) / 1e6;
      const remark = slowSourceRemark(this.#options.sources);
      this.#options.notice(`fetching ${missing.length} Debian packages (${megabytes.toFixed(0)} MB)${remark}`);
      await this.#download(missing).catch((error: unknown) => this.#explainFailure(missing, error));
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

  async #download(missing: readonly DebReference[]): Promise<void> {
    const work = await mkdtemp(path.join(this.#debs, '.fetch-'));
    const left = new Set(missing);
    const keepVerified = async () => {
      for (const deb of left) {
        if (!(await verifyDownload(path.join(work, deb.file), deb))) continue;
        // apt gives the file its upload date, which would make sweepCache evict it.
        await touch([path.join(work, deb.file)]);
        await rename(path.join(work, deb.file), this.#pathOf(deb));
        left.delete(deb);
      }
    };
    try {
      const attempt = () =>
        this.#aptOnce(['download', '-qq', ...[...left].map(requestFor)], work).finally(keepVerified);
      await whileBusy(attempt, this.#options, async () => missing.length - left.size);
      for (const { file } of left) throw new PlumpError('PLUMP_FETCH', `apt-get did not download ${file}`);
    } finally {
      await rm(work, { recursive: true, force: true });
    }
  }

  /** Refreshes the package lists, to find out whether the archive has replaced one of the packages. */
  async #explainFailure(missing: readonly DebReference[], error: unknown): Promise<never> {
    if (!(error instanceof PlumpError) || error.code !== 'PLUMP_FETCH' || error instanceof BusyServerError) throw error;
    await this.#refresh(true);
    // apt fails if it no longer knows one of the versions.
    const listed = await this.#apt(['download', '--print-uris', '-qq', ...missing.map(requestFor)]).catch(() => '');
    this.#options.signal?.throwIfAborted();
    const hashes = new Set(parsePrintUris(listed).map((deb) => deb.hash));
    if (missing.every((deb) => hashes.has(deb.hash))) throw error;
    this.#options.notice('the Debian archive has replaced a package; starting again with its current packages');
    throw new ReplacedPackageError(error);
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

  #apt(args: readonly string[], cwd = this.#directory): Promise<string> {
    return whileBusy(() => this.#aptOnce(args, cwd), this.#options);
  }

  async #aptOnce(args: readonly string[], cwd: string): Promise<string> {
    try {
      const { signal } = this.#options;
      const env = { ...toolEnvironment(), ...proxies() };
      const options = { cwd, env, maxBuffer: 64e6, ...(signal ? { cancelSignal: signal } : {}) };
      return (await run('apt-get', ['-c', path.join(this.#directory, 'etc/apt.conf'), ...args], options)).stdout;
    } catch (cause) {
      if (cause instanceof PlumpError && cause.code !== 'PLUMP_TOOL') throw cause;
      const busy = busyAnswer(cause);
      if (busy !== undefined) throw new BusyServerError(busy.answer, await retryAfterAt(busy.url), cause);
      throw aptError(args[0] ?? '', cause);
    }
  }

  /** Refreshes the package lists if they are older than a day. If that fails, the old lists are used. */
  async #refresh(regardlessOfAge: boolean): Promise<void> {
    await using _lock = await lock(path.join(this.#directory, 'lock'), this.#options);
    await writeAptConfiguration(this.#directory, this.#options.foreign);
    const stamp = path.join(this.#directory, 'stamp');
    const stampStats = await stat(stamp).catch(() => undefined);
    if (stampStats && !regardlessOfAge && Date.now() - stampStats.mtimeMs < MAX_LIST_AGE_MS) return;
    this.#options.notice(`fetching the Debian package lists${slowSourceRemark(this.#options.sources)}`);
    for (const { remark } of this.#options.sources) if (remark !== undefined) this.#options.notice(remark);
    try {
      await this.#update(this.#options.sources);
    } catch (error) {
      this.#options.signal?.throwIfAborted();
      if (!stampStats) throw error;
      const text = `the package lists could not be refreshed; using the cached lists (${firstLine(error)})`;
      if (this.#options.warn === undefined) this.#options.notice(text);
      else this.#options.warn(text);
      return;
    }
    await writeFile(stamp, await this.#listsIdentity());
  }

  /** apt finds its lists by the URLs of the sources, so those change only when the new lists are there. */
  async #update(sources: readonly AptSource[]): Promise<void> {
    const next = path.join(this.#directory, 'etc/next.sources');
    const stanzas = sourcesAt(sources, new Date()).map((source) => formatDeb822(source, this.#options.kind));
    await writeFile(next, stanzas.join('\n'));
    try {
      await this.#apt(['update', '-q', '--error-on=any', '-o', `Dir::Etc::sourcelist=${next}`]);
    } catch (error) {
      const failed = failedOptionalSources(error, sources, await readdir(path.join(this.#directory, 'lists')));
      if (failed.length === 0) throw error;
      for (const cause of unusableSuites(error)) this.#options.notice(`going on without an optional suite (${cause})`);
      // After such an error, apt does not report a package list that is missing or forged.
      return await this.#update(sources.filter((source) => !failed.includes(source)));
    }
    const marker = path.join(this.#directory, INCOMPLETE);
    await (sources.length < this.#options.sources.length ? writeFile(marker, '') : rm(marker, { force: true }));
    await rename(next, path.join(this.#directory, SOURCES_FILE));
  }

  async #listsIdentity(): Promise<string> {
    const lists = path.join(this.#directory, 'lists');
    const names = (await readdir(lists)).filter((name) => name.endsWith('Release')).toSorted();
    const texts = await Promise.all(names.map((name) => readFile(path.join(lists, name))));
    return hash('sha256', Buffer.concat(texts)).slice(0, 16);
  }
}
