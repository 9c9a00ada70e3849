// Unpacks Debian packages into one tar stream: the root file system of the lab's head. The text of this file is part
// of that image's cache key, so any edit makes the lab build the image again.

import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { execa } from 'execa';
import { readTar, type TarItem } from '../../formats/tarball.ts';
import type { TarWriter } from '../../formats/tar-writer.ts';
import { openDeb } from '../../host/open-tarball.ts';
import { type DpkgRecord, dpkgRecord, triggerFiles } from './dpkg-records.ts';
import { leftOut } from './packages.ts';

const MERGED = ['bin', 'sbin', 'lib', 'lib32', 'lib64', 'libx32'];
const DIRECTORY = { mode: 0o755, mtime: 0 } as const;
const FILE = { mode: 0o644, mtime: 0 } as const;
const DPKG = 'var/lib/dpkg';

/**
 * Writes the tree that `dpkg --unpack` of all packages would leave, including dpkg's database. It needs no privileges,
 * because owners and modes are copied from one tar stream into the other.
 */
export async function writeDebian(tar: TarWriter, debs: readonly string[]): Promise<void> {
  const tree = new Tree(tar);
  for (const name of MERGED) {
    tar.folder(`usr/${name}`, DIRECTORY);
    tar.link(name, 'link', `usr/${name}`, { ...DIRECTORY, mode: 0o777 });
  }
  const records: DpkgRecord[] = [];
  for (const deb of debs) records.push(await unpackPackage(tree, deb));
  await tree.text(`${DPKG}/status`, records.map((record) => record.stanza).join('\n'));
  await tree.text(`${DPKG}/info/format`, '1\n');
  for (const name of ['available', 'diversions', 'statoverride', 'triggers/Unincorp', 'triggers/Lock', 'lock'])
    await tree.text(`${DPKG}/${name}`, '');
  for (const name of ['alternatives', 'parts', 'updates']) tar.folder(`${DPKG}/${name}`, DIRECTORY);
  for (const [name, text] of triggerFiles(records)) await tree.text(`${DPKG}/triggers/${name}`, text);
}

async function unpackPackage(tree: Tree, deb: string): Promise<DpkgRecord> {
  const files = new Map<string, Buffer>();
  const control = execa('dpkg-deb', ['--ctrl-tarfile', deb], { stdin: 'ignore', buffer: { stdout: false } });
  for await (const item of readTar(control.readable({ from: 'stdout' }), deb))
    if (item.entry.kind === 'file') files.set(item.entry.path, await buffer(item.content()));
  const record = dpkgRecord(files, deb);
  const list = ['/.'];
  for await (const item of readTar(openDeb(deb), deb)) {
    list.push(`/${item.entry.path}`);
    await tree.add(item);
  }
  const info = `${DPKG}/info/${record.stem}`;
  await tree.text(`${info}.list`, `${list.join('\n')}\n`);
  for (const [name, bytes] of files) {
    if (name !== 'control') await tree.text(`${info}.${name}`, bytes, SCRIPTS.has(name) ? 0o755 : 0o644);
  }
  return record;
}

const SCRIPTS = new Set(['preinst', 'postinst', 'prerm', 'postrm', 'config']);

/** A root file system in which /bin, /lib and the like are merged into /usr. Each path is written only once. */
class Tree {
  readonly #tar: TarWriter;
  readonly #written = new Set<string>();

  constructor(tar: TarWriter) {
    this.#tar = tar;
  }

  /** Adds one entry of a package to the root. */
  async add({ entry, content }: TarItem): Promise<void> {
    // /bin, /lib and the others already exist as links. Packages ship them as directories or, in Debian 13, as links.
    if (MERGED.includes(entry.path)) return;
    const path = mergedPath(entry.path);
    if (leftOut(path) || this.#written.has(path)) return;
    const { mode, mtime, uid, gid } = entry;
    this.#tar.parents(path, () => DIRECTORY);
    if (entry.kind === 'folder') return this.#tar.folder(path, { mode, mtime, uid, gid });
    this.#written.add(path);
    if (entry.kind === 'file') return await this.#tar.file(path, { mode, mtime, uid, gid }, entry.size, content());
    const target = entry.kind === 'hardlink' ? mergedPath(entry.target ?? '') : (entry.target ?? '');
    if (entry.kind === 'link' || this.#written.has(target))
      this.#tar.link(path, entry.kind, target, { mode: 0o777, mtime, uid, gid });
  }

  /** Adds a generated file. */
  async text(path: string, text: string | Buffer, mode: number = FILE.mode): Promise<void> {
    this.#tar.parents(path, () => DIRECTORY);
    const bytes = Buffer.from(text);
    await this.#tar.file(path, { ...FILE, mode }, bytes.length, Readable.from([bytes]));
  }
}

function mergedPath(path: string): string {
  const first = path.split('/', 1)[0] ?? '';
  return MERGED.includes(first) ? `usr/${path}` : path;
}
