// Interprets the failures of apt-get.
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import type { AptSource } from '../../formats/apt-sources.ts';
import { keyringSteps } from './debian-keyring.ts';

const MAX_ERROR_LINES = 3;
/** The wording of gpgv, and of sqv, which apt 3 uses. apt prints it as a warning, before an error without the cause. */
const MISSING_KEY = /NO_PUBKEY|Missing key|no keyring is specified/;
const NOT_FOUND = /^ +(404 |File not found)/m;

interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

export function missingPackageError(name: string): PlumpError {
  return new PlumpError('PLUMP_FETCH', `the Debian archive has no package '${name}'`, {
    hint: "package names can differ between suites; the image's packages are listed in rootfs/packages.json",
  });
}

/** Returns the error for a failed `apt-get COMMAND`, with a hint that fits its cause. */
export function aptError(command: string, cause: unknown): PlumpError {
  const unknown = /Unable to locate package (\S+)|Package '(\S+)' has no installation candidate/.exec(messageOf(cause));
  if (unknown) return missingPackageError(unknown[1] ?? unknown[2] ?? '');
  const lines = aptErrorLines(cause).map((line) => line.slice('E: '.length));
  const omitted = lines.splice(MAX_ERROR_LINES).length;
  if (omitted > 0) lines.push(`… and ${omitted} more errors`);
  const message = `apt-get ${command} failed: ${lines.join('\n') || messageOf(cause)}`;
  return new PlumpError('PLUMP_FETCH', message, { hint: hintFor(outputOf(cause)), cause });
}

function hintFor({ stdout, stderr }: Output): string {
  if (MISSING_KEY.test(stderr) && stderr.includes('is not signed')) {
    const steps = [
      ...keyringSteps(),
      'For an archive with a key of its own, set PLUMPOS_KEYRING to a file with that key.',
    ];
    return ['apt lacks the key with which the archive is signed.', ...steps].join('\n  ');
  }
  // apt prints this error for an unreachable archive too. Only its standard output shows the server's response.
  if (stderr.includes('does not have a Release file') && NOT_FOUND.test(stdout))
    return "check the suite's name and the archive's address, which is that of the directory that contains dists/";
  return "check the network connection, and that 'apt-get update' can reach its archive";
}

/** Returns apt's error lines, without the details that follow them (such as the hashes of a mismatch). */
export function aptErrorLines(error: unknown): string[] {
  return outputOf(error).stderr.match(/^E: .*/gm) ?? [];
}

/** Whether `apt-get update` failed only for optional sources. It has then fetched the lists of all others. */
export function onlyOptionalFailed(error: unknown, sources: readonly AptSource[]): boolean {
  const suites = sources.flatMap((source) => (source.optional ? source.suites : []));
  const lines = aptErrorLines(error).filter((line) => !line.startsWith('E: Some index files failed'));
  return lines.length > 0 && lines.every((line) => suites.some((suite) => line.includes(suite)));
}

function outputOf(error: unknown): Output {
  const { stdout = '', stderr, cause } = error as Partial<Output> & { cause?: unknown };
  if (typeof stderr === 'string') return { stdout, stderr };
  return cause === undefined ? { stdout: '', stderr: '' } : outputOf(cause);
}
