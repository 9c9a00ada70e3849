// Tests the download of source packages for `build --sources` against a local Debian archive.

import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { AptRoot } from '#builder/host/apt/apt-root.ts';
import { fetchSource } from '#builder/steps/records/fetch-source.ts';

/** The files and contents that the archive's index lists for each package. */
const LISTED = {
  whole: { 'whole_1.dsc': 'description', 'whole_1.orig.tar.xz': 'upstream' },
  holed: { 'holed_1.dsc': 'description of it', 'holed_1.orig.tar.xz': 'lost' },
} as const;

/** An archive of source packages. It serves its index, but only those files that are in `pool`. */
class Archive {
  readonly pool = new Map<string, string>();
  readonly #server: Server;

  private constructor() {
    const files = new Map([['/dists/here/main/source/Sources', listOfSources()]]);
    files.set('/dists/here/Release', release(files));
    this.#server = createServer((request, response) => {
      const content = files.get(request.url ?? '') ?? this.pool.get(path.basename(request.url ?? ''));
      response.writeHead(content === undefined ? 404 : 200).end(content);
    }).listen(0, '127.0.0.1');
  }

  static async open(t: ExecutionContext): Promise<Archive> {
    const archive = new Archive();
    t.teardown(() => archive.close());
    await once(archive.#server, 'listening');
    return archive;
  }

  get address(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

function listOfSources(): string {
  const stanzas = Object.entries(LISTED).map(([name, files]) => {
    const lines = Object.entries(files).map(([file, text]) => ` ${hash('sha256', text)} ${text.length} ${file}\n`);
    return `Package: ${name}\nVersion: 1\nDirectory: pool\nFormat: 1.0\nChecksums-Sha256:\n${lines.join('')}`;
  });
  return stanzas.join('\n');
}

function release(files: ReadonlyMap<string, string>): string {
  const lines = [...files].map(
    ([file, text]) => ` ${hash('sha256', text)} ${text.length} ${file.replace('/dists/here/', '')}\n`,
  );
  return `Suite: here\nCodename: here\nComponents: main\nArchitectures: amd64\nSHA256:\n${lines.join('')}`;
}

/** Returns a function that fetches a package as `build --sources` does, and returns its files or why it failed. */
async function fetched(t: ExecutionContext, archive: Archive) {
  const cache = mkdtempSync(path.join(tmpdir(), 'plumpos-sources-'));
  t.teardown(() => rmSync(cache, { recursive: true }));
  const source = { uri: archive.address, suites: ['here'], components: ['main'], fields: { Trusted: 'yes' } };
  const apt = await AptRoot.open({ cache, sources: [source], kind: 'deb-src', notice: () => {} });
  const store = path.join(cache, 'sources');
  const fetch = async (name: string, version = '1') => {
    const directory = mkdtempSync(path.join(cache, 'out'));
    const failure = await fetchSource(apt, { name, version, of: [] }, store, directory);
    const files = readdirSync(directory).filter((file) => file.startsWith(name));
    return failure ?? Object.fromEntries(files.map((file) => [file, readFileSync(path.join(directory, file), 'utf8')]));
  };
  return { fetch, store };
}

test('a source with a missing file is reported with the reason, does not block others and can be retried', async (t) => {
  const archive = await Archive.open(t);
  const { fetch } = await fetched(t, archive);
  for (const files of Object.values(LISTED))
    for (const [file, text] of Object.entries(files)) if (text !== 'lost') archive.pool.set(file, text);
  t.is(await fetch('holed'), 'holed_1.orig.tar.xz: 404 Not Found');
  t.deepEqual(await fetch('whole'), LISTED.whole);
  t.is(await fetch('whole', '2'), "not in the archive's index");
  archive.pool.set('holed_1.orig.tar.xz', 'lost');
  t.deepEqual(await fetch('holed'), LISTED.holed);
});

test('an archive that sends corrupt files or is unreachable is an error', async (t) => {
  const archive = await Archive.open(t);
  const { fetch } = await fetched(t, archive);
  for (const file of Object.keys(LISTED.whole)) archive.pool.set(file, 'forged');
  await t.throwsAsync(fetch('whole'), { code: 'PLUMP_FETCH', message: /whole_1/ });
  archive.close();
  await t.throwsAsync(fetch('whole'), { code: 'PLUMP_FETCH', message: /whole_1/ });
});

test('a stored file that has changed on the disk is fetched again', async (t) => {
  const archive = await Archive.open(t);
  const { fetch, store } = await fetched(t, archive);
  for (const [file, text] of Object.entries(LISTED.whole)) archive.pool.set(file, text);
  await fetch('whole');
  writeFileSync(path.join(store, 'whole_1.orig.tar.xz'), 'UPSTREAM');
  t.deepEqual(await fetch('whole'), LISTED.whole);
});
