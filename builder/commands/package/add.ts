// `plumpos package add`: makes an add-on from Debian packages and lists it.
import { statSync } from 'node:fs';
import { mkdir, mkdtempDisposable } from 'node:fs/promises';
import path from 'node:path';
import { pasteable } from '#runtime/common/cli/called.ts';
import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { parseOptions } from '#runtime/common/cli/options.ts';
import { defineVerb, type Io } from '#runtime/common/cli/verb.ts';
import { type AddonRequest, type AddonTarget, type MadeAddon, makeDebianAddon } from '../../addons/debian-addon.ts';
import { installAddon } from '../../addons/install-addon.ts';
import { readListedAddons } from '../../addons/list-file.ts';
import { missingInterpreters } from '../../addons/missing-interpreters.ts';
import { cacheFolder } from '../../cache/cache-folder.ts';
import { StepCache } from '../../cache/step-cache.ts';
import { printable } from '#runtime/common/base/printable.ts';
import { withCurrentPackages } from '../../host/apt/moving-archive.ts';
import type { Tools } from '../../host/tool-tree.ts';
import { BUILD_OPTIONS, type BuildOptions } from '../../plan/build-options.ts';
import { makeBasePlan } from '../../plan/build-plan.ts';
import { shownPath } from '../../render/shown-path.ts';
import { type BuildContext, made } from '../../steps/build-context.ts';
import { assembleBase } from '../../steps/build-list.ts';
import { lockList, PACKAGE_OPTIONS } from './common.ts';

const root = path.resolve(import.meta.dirname, '../../..');
/** Debian policy, section 5.6.1. A final + or - would be an instruction to apt, except in names such as g++. */
const PACKAGE_NAME = /^[a-z0-9][a-z0-9+.-]{0,99}[a-z0-9+]$/;
const USER = /^([a-z_][a-z0-9_-]{0,31})(?::([1-9]\d{0,8}))?$/;

export const addVerb = defineVerb({
  name: 'add',
  group: 'Packages',
  summary: 'make an add-on from Debian packages and the dependencies that the image lacks',
  words: 'NAME…',
  details: `\
The packages come from the image's Debian suite, and their install scripts are not run. Adding an add-on again
replaces it with the current versions. It is for the 64-bit image only.`,
  examples: ['plumpos package add htop', "plumpos package add iperf3 --service 'exec iperf3 --server'"],
  options: {
    name: { type: 'string', value: 'NAME', help: 'name of the add-on and its service (default: the first package)' },
    user: {
      type: 'list',
      value: 'NAME[:UID]',
      help: 'an account, with a group of the same name, to create on each node',
    },
    service: {
      type: 'string',
      value: 'COMMAND',
      help: 'a shell command that each node runs as root, and restarts when it ends',
    },
    ...PACKAGE_OPTIONS,
    suite: BUILD_OPTIONS.suite,
    mirror: BUILD_OPTIONS.mirror,
    keyring: BUILD_OPTIONS.keyring,
  },
  async run({ values, positionals, io }) {
    const request = checkRequest(positionals, values.name, values.user, values.service);
    const directory = path.resolve(io.cwd, values.packages);
    // An invalid list is reported before anything is downloaded.
    await readListedAddons(directory);
    await mkdir(cacheFolder(io.env), { recursive: true });
    await using work = await mkdtempDisposable(path.join(cacheFolder(io.env), '.build-package-'));
    const { suite, mirror, keyring } = values;
    const tarball = path.join(work.path, 'addon.tar.zst');
    const { target, addon } = await withCurrentPackages(async () => {
      const opened = await openTarget({ suite, mirror, keyring }, work.path, io);
      return { target: opened, addon: await makeDebianAddon(request, opened, tarball) };
    });
    io.signal.throwIfAborted();
    await using _lock = await lockList(directory, io);
    const file = await installAddon(directory, tarball, addon.record);
    for (const warning of await missingInterpreters(target.tools, target.base, directory, file))
      io.err(pasteable(`warning: ${warning}`, io.env));
    report(addon, file, values.json, io);
    return EXIT.done;
  },
});

function checkRequest(
  words: readonly string[],
  name: string | undefined,
  users: readonly string[],
  service?: string,
): AddonRequest {
  const packages = [...new Set(words.flatMap((word) => word.split(/[\s,]+/)).filter((word) => word !== ''))];
  if (packages[0] === undefined) throw new PlumpError('PLUMP_USAGE', 'package add needs the name of a Debian package');
  const invalid = [...packages, name ?? packages[0]].find((word) => !PACKAGE_NAME.test(word));
  if (invalid !== undefined)
    throw new PlumpError('PLUMP_USAGE', `'${printable(invalid)}' is not a package name`, {
      hint: 'a name has lower-case letters, digits, + - and . only; files and versions cannot be given',
    });
  if (service?.trim() === '') throw new PlumpError('PLUMP_USAGE', '--service needs a command');
  return { name: name ?? packages[0], packages, users: users.map(parseUser), service };
}

function parseUser(text: string): AddonRequest['users'][number] {
  const [, name, id] = USER.exec(text) ?? [];
  if (name !== undefined) return { name, ...(id !== undefined && { id }) };
  throw new PlumpError('PLUMP_USAGE', `--user ${printable(text)}: give a lower-case name, optionally followed by :UID`);
}

/** Assembles the base system as a build would, to learn which files it has. A build later reuses the cached parts. */
async function openTarget(
  given: Pick<BuildOptions, 'suite' | 'mirror' | 'keyring'>,
  work: string,
  io: Io,
): Promise<AddonTarget & { readonly tools: Tools }> {
  const defaults = parseOptions(BUILD_OPTIONS, [], { env: {}, config: {} }).values;
  const plan = makeBasePlan({ ...defaults, ...given }, root, io.cwd);
  const cache = cacheFolder(io.env);
  const context: BuildContext = { plan, cacheFolder: cache, cache: new StepCache(cache), work, signal: io.signal };
  await assembleBase(context, { notice: io.err, warn: () => {} });
  const imagePackages = made(context, 'packages').map(({ name }) => name);
  return {
    apt: made(context, 'apt'),
    tools: made(context, 'tools'),
    suite: plan.suite,
    epoch: plan.list.epoch,
    base: made(context, 'tree').kinds(),
    imagePackages,
  };
}

function report({ record, withScripts, moved }: MadeAddon, file: string, json: boolean, io: Io): void {
  if (withScripts.length > 0)
    io.err(
      `warning: the install scripts of ${withScripts.join(', ')} were not run. Any accounts and settings that ` +
        'they would create are missing; --user, --service and overlay/ can supply them.',
    );
  if (moved.length > 0) io.err(`the image has programs of the same names, so these were moved: ${moved.join(' ')}`);
  const bytes = statSync(file).size;
  if (json)
    return io.out(`${JSON.stringify({ name: record.name, file, bytes, packages: record.packages, withScripts })}\n`);
  io.out(`added ${shownPath(file, io.cwd)} (${(bytes / 1e6).toFixed(1)} MB)\n`);
  io.err(pasteable('next: plumpos build', io.env));
}
