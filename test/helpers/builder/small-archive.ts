// A small signed Debian archive behind a stand-in for the snapshot service, and both readers of such an archive.
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { execa } from 'execa';
import { createCleartextMessage, generateKey, sign } from 'openpgp';
import { AptRoot } from '#builder/host/apt/apt-root.ts';
import { debianSources } from '#builder/host/apt/debian-sources.ts';
import { DirectArchive } from '#builder/host/apt/direct/direct-archive.ts';
import { SnapshotStandIn } from './snapshot-stand-in.ts';

const DAY_MS = 86_400_000;
const LIST = 'main/binary-amd64/Packages';
export const daysAgo = (days) => new Date(Date.now() - days * DAY_MS);
export const newKey = () => generateKey({ userIDs: [{ name: 'archive' }], date: daysAgo(100), format: 'object' });
export const key = await newKey();

/** An archive whose one package, `tool`, has its version in the file /version. The machine has no apt sources. */
export async function openArchive(t) {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-archive-'));
  const files = new Map();
  const standIn = await SnapshotStandIn.open((archive, file) => files.get(`${archive}/${file}`));
  t.teardown(() => {
    standIn[Symbol.dispose]();
    delete process.env.http_proxy;
    rmSync(directory, { recursive: true });
  });
  const keyring = path.join(directory, 'key.gpg');
  writeFileSync(keyring, key.publicKey.write());

  async function publish(
    version,
    { archive = 'debian', suite = 'trixie', age = 0, signer = key, codename = suite, extra = 0, byHash = false } = {},
  ) {
    const tree = path.join(directory, 'tree');
    const control = `Package: tool\nVersion: ${version}\nArchitecture: amd64\nMaintainer: a <a@example.org>\nDescription: x\n`;
    mkdirSync(`${tree}/DEBIAN`, { recursive: true });
    writeFileSync(`${tree}/DEBIAN/control`, control);
    writeFileSync(`${tree}/version`, version);
    await execa('dpkg-deb', ['-Zxz', '--root-owner-group', '--build', tree, `${tree}.deb`]);
    const deb = readFileSync(`${tree}.deb`);
    const names = ['tool', ...Array.from({ length: extra }, (_, k) => `extra${k}`)];
    const stanza = (name) =>
      `${control.replace('tool', name)}Filename: pool/${name}_${version}.deb\nSize: ${deb.length}\nSHA256: ${hash('sha256', deb)}\n`;
    const list = names.map(stanza).join('\n');
    const dates = `Date: ${daysAgo(age + 1).toUTCString()}\nValid-Until: ${daysAgo(age - 6).toUTCString()}`;
    const text = `Codename: ${codename}\n${dates}\nAcquire-By-Hash: ${byHash ? 'yes' : 'no'}\nArchitectures: amd64\nComponents: main\nSHA256:\n ${hash('sha256', list)} ${list.length} ${LIST}\n`;
    const message = await createCleartextMessage({ text });
    const signed = await sign({ message, signingKeys: signer.privateKey, date: daysAgo(age + 1) });
    for (const name of files.keys()) if (name.startsWith(`${archive}/pool/`)) files.delete(name);
    for (const name of names) files.set(`${archive}/pool/${name}_${version}.deb`, deb);
    files.set(`${archive}/dists/${suite}/main/binary-amd64/by-hash/SHA256/${hash('sha256', list)}`, Buffer.from(list));
    files.set(`${archive}/dists/${suite}/${LIST}`, Buffer.from(list));
    files.set(`${archive}/dists/${suite}/InRelease`, Buffer.from(signed));
  }

  const notices = [];
  const cache = path.join(directory, 'cache');
  const unpacked = path.join(directory, 'unpacked');
  const sourcesOf = (mirror) => debianSources({ suite: 'trixie', mirror, keyring }, directory);
  const notice = (text) => notices.push(text);
  const openApt = (mirror, more = {}) => AptRoot.open({ cache, sources: sourcesOf(mirror), notice, ...more });
  const fetchTool = async (apt) => (await apt.fetch(await apt.exact(['tool'])))[0];
  const readers = {
    apt: async (mirror) => execa('dpkg-deb', ['-x', await fetchTool(await openApt(mirror)), unpacked]),
    'the first fetch': async (mirror) =>
      (await DirectArchive.open(sourcesOf(mirror), { notice, keptIn: `${cache}/debs` })).unpack(['tool'], unpacked),
  };
  const version = () => (existsSync(unpacked) ? readFileSync(`${unpacked}/version`, 'utf8') : undefined);
  return { standIn, publish, openApt, fetchTool, readers, version, notices, cache, directory, keyring };
}
