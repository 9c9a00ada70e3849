// Interprets the failures of apt-get.
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import type { AptSource } from '../../formats/apt-sources.ts';

const MAX_ERROR_LINES = 3;
/** The wording of gpgv, and of sqv, which apt 3 uses. apt prints it as a warning, before an error without the cause. */
const MISSING_KEY = /NO_PUBKEY|Missing key|no keyring is specified/;
const FORGED = /BADSIG|has been manipulated|Hash Sum mismatch|has unexpected size/;
const NO_SUITE = ' a Release file';
const NOT_FOUND = /^ +(404 |File not found)/m;
/** apt prints the address of a failed file, and then the server's answer. */
const BUSY = /^(?:Err|Ign):\d+ \S+.*\n +((?:429|503) [^[\n]*)/m;
const NO_ANSWER =
  /^ +(?:(?:408|429|5\d\d) |.*(?:timed out|Connection failed|(?:Could not|Unable to) connect|Error reading from server))/m;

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

/** Returns the answer of a server that has told apt to wait, and the URL of one file that apt has failed to fetch. */
export function busyAnswer(error: unknown): { readonly answer: string; readonly url: string } | undefined {
  const { stdout, stderr } = outputOf(error);
  const [, url, failed] = /^E: Failed to fetch (\S+) +((?:429|503) [^[\n]*)/m.exec(stderr) ?? [];
  const answer = failed ?? BUSY.exec(stdout)?.[1];
  if (answer === undefined || FORGED.test(stderr)) return undefined;
  const [, archive, suite] = /^Err:\d+ (\S+) (\S+) /m.exec(stdout) ?? [];
  return { answer: answer.trim().replace(/ +/g, ' '), url: url ?? `${archive}/dists/${suite}/InRelease` };
}

function hintFor({ stdout, stderr }: Output): string {
  if (MISSING_KEY.test(stderr) && stderr.includes('is not signed'))
    return "the archive is not signed with Debian's keys; if it has a key of its own, set PLUMPOS_KEYRING to a file with it";
  if (/Release file for \S+ is (expired|not valid yet)/.test(stderr))
    return "check this machine's clock; for an older state of the archive, name a dated snapshot (docs/reference/builder.md)";
  if (FORGED.test(stderr) || (/signatures were invalid|is not signed/.test(stderr) && !NO_ANSWER.test(stdout)))
    return 'the archive does not match its signed index; try again later, or use another mirror';
  // apt prints this error for an unreachable archive too. Only its standard output shows the server's response.
  if (stderr.includes('does not have a Release file') && NOT_FOUND.test(stdout))
    return "check the suite's name and the archive's address, which is that of the directory that contains dists/";
  return 'check the network connection, or name another archive with --mirror URL or PLUMPOS_MIRROR';
}

/** Returns apt's error lines, without the details that follow them (such as the hashes of a mismatch). */
export function aptErrorLines(error: unknown): string[] {
  return outputOf(error).stderr.match(/^E: .*/gm) ?? [];
}

/**
 * Returns the sources for which `apt-get update` has failed, if the update may go on without all of them, and otherwise
 * none. An optional source may be absent, but not forged, out of reach, or unreadable after it has worked.
 * @param lists the names of the cached package lists
 */
export function failedOptionalSources(
  error: unknown,
  sources: readonly AptSource[],
  lists: readonly string[],
): AptSource[] {
  if (FORGED.test(outputOf(error).stderr) || NO_ANSWER.test(outputOf(error).stdout)) return [];
  const lines = sourceErrorLines(error);
  const isAbsent = (line: string, suite: string) =>
    line.includes(suite) && (line.includes(NO_SUITE) || !lists.some((name) => name.includes(`_${suite}_`)));
  const names = (line: string, { suites, optional }: AptSource) =>
    optional === true && suites.some((suite) => isAbsent(line, suite));
  const isHarmless = lines.every((line) => sources.some((source) => names(line, source)));
  return isHarmless ? sources.filter((source) => lines.some((line) => names(line, source))) : [];
}

/** Returns why `apt-get update` could not use suites that exist. It is normal for a private mirror to lack some. */
export function unusableSuites(error: unknown): string[] {
  return sourceErrorLines(error)
    .filter((line) => !line.includes(NO_SUITE))
    .map((line) => line.slice('E: '.length));
}

function sourceErrorLines(error: unknown): string[] {
  return aptErrorLines(error).filter((line) => !line.startsWith('E: Some index files failed'));
}

function outputOf(error: unknown): Output {
  const { stdout = '', stderr, cause } = error as Partial<Output> & { cause?: unknown };
  if (typeof stderr === 'string') return { stdout, stderr };
  return cause === undefined ? { stdout: '', stderr: '' } : outputOf(cause);
}
