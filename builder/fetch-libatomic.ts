// Fetches libatomic.so.1 on a machine without apt. The pinned Node.js cannot start without that library, so
// bootstrap.sh bundles this program for the machine's own Node.js, which may be as old as version 18.
// Its arguments are the checkout, the directory for the package's files, and then those of the user's command.
import 'core-js/actual/array/to-sorted.js';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { EXIT, messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { debianSources } from './host/apt/debian-sources.ts';
import { DirectArchive } from './host/apt/direct/direct-archive.ts';

const [checkout = '', directory = '', ...args] = process.argv.slice(2);
const TEXT = { type: 'string' } as const;
const flags = parseArgs({ args, strict: false, options: { suite: TEXT, mirror: TEXT, keyring: TEXT } }).values;

/** The command itself reports what is wrong with its options, once it can start. */
function option(name: 'suite' | 'mirror' | 'keyring'): string | undefined {
  const configured = readJson('plumpos.config.json')?.['build'] as Record<string, unknown> | undefined;
  const given = [flags[name], process.env[`PLUMPOS_${name.toUpperCase()}`], configured?.[name]];
  return given.find((value): value is string => typeof value === 'string' && value !== '');
}

function readJson(file: string): Record<string, unknown> | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8').replace(/^\uFEFF/, '')) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}

async function fetchLibrary(): Promise<void> {
  const suite = option('suite') ?? String(readJson(path.join(checkout, 'rootfs/packages.json'))?.['suite']);
  const sources = debianSources({ suite, mirror: option('mirror'), keyring: option('keyring') });
  await (await DirectArchive.open(sources, { notice: console.error })).unpack(['libatomic1'], directory);
}

fetchLibrary().catch((error: unknown) => {
  const known = error instanceof PlumpError ? error : undefined;
  console.error(`plumpos: ${messageOf(error)}${known?.hint === undefined ? '' : `\n  ${known.hint}`}`);
  process.exitCode = known?.exitCode ?? EXIT.failed;
});
