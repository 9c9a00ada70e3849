// Makes an add-on tarball from Debian packages and the dependencies that the image lacks.
import { text as readText } from 'node:stream/consumers';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { DebReference } from '../formats/print-uris.ts';
import type { TarWriter } from '../formats/tar-writer.ts';
import { readTar } from '../formats/tarball.ts';
import type { AptRoot } from '../host/apt/apt-root.ts';
import { run } from '../host/exec.ts';
import { openDeb } from '../host/open-tarball.ts';
import { AddonBudget } from '../plan/addon-limits.ts';
import type { BaseKind } from '../plan/addon-owners.ts';
import { UsrMerger } from '../plan/merged-usr.ts';
import { type AddonRecord, recordPath } from './addon-record.ts';
import { alternativeLinks, javaLinks } from './alternatives.ts';
import { CERTIFICATE_FILE, trustStores } from './certificates.ts';
import { IMPLIED, type Relations, runtimeDependencies } from './dependency-walk.ts';
import { type PackageRole, placeOf } from './file-choice.ts';
import { addText, writeTarball } from './write-tarball.ts';

/** What to make. */
export interface AddonRequest {
  readonly name: string;
  readonly packages: readonly string[];
  /** The accounts to create on a node. Without a number, the node chooses one. */
  readonly users: readonly { readonly name: string; readonly id?: string }[];
  /** The shell command of its service. */
  readonly service: string | undefined;
}

/** The image that the add-on is for. */
export interface AddonTarget {
  readonly apt: AptRoot;
  readonly suite: string;
  readonly epoch: number;
  readonly base: ReadonlyMap<string, BaseKind>;
  /** The Debian packages that the image has parts of. */
  readonly imagePackages: readonly string[];
}

/** The result, with what the user should know about it. */
export interface MadeAddon {
  readonly record: AddonRecord;
  /** The packages whose install scripts were not run. */
  readonly withScripts: readonly string[];
  /** The programs that went to /usr/local/bin. */
  readonly moved: readonly string[];
}

interface Deb extends DebReference, Relations {
  readonly path: string;
  /** The text of its preinst and postinst. */
  readonly script: string;
}

/** @throws PlumpError PLUMP_PACKAGE for an unknown package, PLUMP_FETCH if the archive is unreachable */
export async function makeDebianAddon(request: AddonRequest, target: AddonTarget, out: string): Promise<MadeAddon> {
  const debs = await fetchPackages(request.packages, target);
  const roleOf = ({ name }: Deb): PackageRole =>
    request.packages.includes(name) ? 'named' : target.imagePackages.includes(name) ? 'image' : 'dependency';
  const record: AddonRecord = {
    format: 1,
    name: request.name,
    suite: target.suite,
    named: request.packages,
    packages: debs.map(({ name, version, hash }) => ({ name, version, hash })),
  };
  const copier = new PackageCopier(target);
  await writeTarball(out, async (tar) => {
    for (const [file, mode, content] of ownFiles(request, record))
      await addText(tar, file, { mode, mtime: target.epoch }, content);
    for (const deb of debs) await copier.copy(tar, deb, roleOf(deb));
    for (const [file, content] of trustStores(
      copier.certificates,
      debs.map(({ name }) => name),
    ))
      await addText(tar, file, { mode: 0o644, mtime: target.epoch }, content);
  });
  const withScripts = debs.filter((deb) => roleOf(deb) !== 'image' && deb.script !== '').map(({ name }) => name);
  return { record, withScripts, moved: copier.moved };
}

async function fetchPackages(names: readonly string[], { apt, suite }: AddonTarget): Promise<Deb[]> {
  const closure = await apt.closure([...names, ...Object.values(IMPLIED)]).catch((error: unknown) => {
    const [, name] = /has no package '(.*)'/.exec(error instanceof PlumpError ? error.message : '') ?? [];
    if (name === undefined) throw error;
    throw new PlumpError('PLUMP_PACKAGE', `Debian ${suite} (main) has no package '${name}'`, {
      hint: `'apt-cache search ${name}' or https://packages.debian.org/${name} finds similar names`,
    });
  });
  const paths = await apt.fetch(closure);
  const debs: Deb[] = [];
  for (const [i, reference] of closure.entries()) {
    const path = paths[i] ?? '';
    const { stdout } = await run('dpkg-deb', ['--showformat=${Pre-Depends},${Depends}\t${Provides}', '--show', path]);
    const [depends = '', provides = ''] = stdout.split('\t');
    debs.push({ ...reference, path, depends, provides, script: await installScripts(path) });
  }
  const needed = runtimeDependencies(names, debs);
  return debs.filter(({ name }) => needed.includes(name));
}

/** The record comes first, so that it can be read without unpacking the rest. */
function ownFiles({ name, users, service }: AddonRequest, record: AddonRecord): [string, number, string][] {
  const files: [file: string, mode: number, content: string][] = [
    [recordPath(name), 0o644, `${JSON.stringify(record)}\n`],
  ];
  if (users.length > 0)
    files.push([
      `etc/sysusers.d/${name}.conf`,
      0o644,
      users.map((user) => `u ${user.name} ${user.id ?? '-'}\n`).join(''),
    ]);
  if (service !== undefined) files.push([`etc/plumpos/services/${name}`, 0o755, `#!/bin/sh\n${service}\n`]);
  return files;
}

async function installScripts(deb: string): Promise<string> {
  const names = (await run('dpkg-deb', ['--info', deb])).stdout.match(/\b(preinst|postinst)(?= +#!)/g);
  return names === null ? '' : (await run('dpkg-deb', ['--info', deb, ...names])).stdout;
}

/** Copies the chosen files of packages into one archive. The first package that has a path keeps it. */
class PackageCopier {
  readonly moved: string[] = [];
  /** The PEM text of each certificate authority that it has copied. */
  readonly certificates: string[] = [];
  readonly #target: AddonTarget;
  readonly #budget = new AddonBudget();
  readonly #written = new Set<string>();

  constructor(target: AddonTarget) {
    this.#target = target;
  }

  async copy(tar: TarWriter, deb: Deb, role: PackageRole): Promise<void> {
    const where = `the package ${deb.name}`;
    const merger = new UsrMerger(where);
    /** Where the files of this package went, for its hard links. */
    const places = new Map<string, string>();
    for await (const item of readTar(openDeb(deb.path), where)) {
      const entry = merger.translate(item.entry);
      const place = entry && placeOf(entry, role, this.#target.base);
      if (entry === undefined || place === undefined || this.#written.has(place)) continue;
      this.#budget.add(entry, where);
      this.#written.add(place);
      places.set(entry.path, place);
      if (place !== entry.path) this.moved.push(`/${place}`);
      const attributes = { ...entry, mtime: this.#target.epoch };
      const target = entry.kind === 'hardlink' ? places.get(entry.target ?? '') : entry.target;
      if (entry.kind === 'folder') tar.folder(place, attributes);
      else if (entry.kind === 'file' && CERTIFICATE_FILE.test(place)) {
        const pem = await readText(item.content());
        this.certificates.push(pem);
        await addText(tar, place, attributes, pem);
      } else if (entry.kind === 'file') await tar.file(place, attributes, entry.size, item.content());
      else if (target !== undefined) tar.link(place, entry.kind, target, attributes);
    }
    for (const [link, target] of [...alternativeLinks(deb.script), ...javaLinks(places.keys())]) {
      const entry = {
        path: link,
        kind: 'link',
        mode: 0o777,
        uid: 0,
        gid: 0,
        mtime: this.#target.epoch,
        size: 0,
      } as const;
      if (!places.has(target) || this.#written.has(link) || placeOf(entry, role, this.#target.base) !== link) continue;
      this.#written.add(link);
      tar.link(link, 'link', `/${places.get(target)}`, entry);
    }
  }
}
