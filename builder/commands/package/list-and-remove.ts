// `plumpos package list` and `plumpos package remove`.
import { statSync } from 'node:fs';
import path from 'node:path';
import { withoutControls } from '#runtime/common/base/controls.ts';
import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { removeAddons } from '../../addons/install-addon.ts';
import { type ListedAddon, readListedAddons } from '../../addons/list-file.ts';
import { printable } from '#runtime/common/base/printable.ts';
import { lockList, PACKAGE_OPTIONS } from './common.ts';

export const listVerb = defineVerb({
  name: 'list',
  group: 'Packages',
  summary: 'list the add-ons in the order of their installation',
  options: PACKAGE_OPTIONS,
  async run({ values, io }) {
    const addons = (await readListedAddons(path.resolve(io.cwd, values.packages))).map(describe);
    if (values.json) io.out(`${JSON.stringify(addons)}\n`);
    else if (addons.length === 0) io.err(`${values.packages}/list has no add-ons`);
    else for (const addon of addons) io.out(addonText(addon));
    return EXIT.done;
  },
});

export const removeVerb = defineVerb({
  name: 'remove',
  group: 'Packages',
  summary: 'remove add-ons from the list',
  words: 'NAME…',
  details: "NAME is a name or a file from 'package list'. A tarball that you made yourself stays in its directory.",
  options: PACKAGE_OPTIONS,
  async run({ values, positionals, io }) {
    if (positionals.length === 0) throw new PlumpError('PLUMP_USAGE', 'package remove needs the name of an add-on');
    const directory = path.resolve(io.cwd, values.packages);
    await using _lock = await lockList(directory, io);
    const listed = await readListedAddons(directory);
    const addons = [...new Set(positionals.map((name) => findAddon(listed, name)))];
    await removeAddons(directory, addons);
    if (values.json) io.out(`${JSON.stringify({ removed: addons.map(({ name }) => name) })}\n`);
    else for (const { name } of addons) io.out(`removed ${printable(name)}; the next build leaves it out\n`);
    return EXIT.done;
  },
});

/** @throws PlumpError PLUMP_PACKAGE unless exactly one add-on has this name or file */
export function findAddon(listed: readonly ListedAddon[], wanted: string): ListedAddon {
  const exact = listed.filter(({ name, file }) => name === wanted || file === wanted);
  // macOS stores an accent as a separate character, whereas a keyboard produces the composed one.
  const looksSame = (text: string) => text.normalize() === wanted.normalize();
  const found = exact.length > 0 ? exact : listed.filter(({ name, file }) => looksSame(name) || looksSame(file));
  if (found[0] !== undefined && found.length === 1) return found[0];
  if (found.length > 1)
    throw new PlumpError('PLUMP_PACKAGE', `${found.length} add-ons are called '${printable(wanted)}'`, {
      hint: `name the file: ${found.map(({ file }) => printable(file)).join(' or ')}`,
    });
  const container = listed.find(({ record }) => record?.packages.some(({ name }) => name === wanted));
  throw new PlumpError('PLUMP_PACKAGE', `the list has no add-on '${printable(wanted)}'`, {
    hint: container ? `that package is a part of the add-on ${container.name}` : "'plumpos package list' shows them",
  });
}

function describe({ name, file, path: tarball, sha256, record }: ListedAddon) {
  const bytes = statSync(tarball, { throwIfNoEntry: false })?.size ?? null;
  const packages = record?.packages.map((pkg) => ({
    name: pkg.name,
    version: pkg.version,
    named: record.named.includes(pkg.name),
  }));
  return { name, file, bytes, sha256: sha256 ?? null, suite: record?.suite ?? null, packages: packages ?? [] };
}

function addonText({ name, file, bytes, suite, packages }: ReturnType<typeof describe>): string {
  const size = bytes === null ? 'the file is missing' : `${(bytes / 1e6).toFixed(1)} MB`;
  const named = packages.filter((pkg) => pkg.named).map((pkg) => `${pkg.name} ${pkg.version}`);
  const origin = suite === null ? '' : `: ${named.join(', ')} from Debian ${suite}`;
  return `${withoutControls(`${name}  ${file} (${size})${origin}`, '?')}\n`;
}
