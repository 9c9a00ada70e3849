// Reports a plumpos.config.json that is not trusted. jobs/home/native/plumpos/command/ignored-config.c uses the same words.
import { withoutControls } from '../base/controls.ts';
import { PlumpError } from '../base/errors.ts';
import { C_CONSTANTS } from '../model/c-constants.ts';
import type { OwnedFile } from './owned-file.ts';
import type { Io } from './verb.ts';

export interface IgnoredConfig extends OwnedFile {
  /** The file's path, without control characters. */
  readonly name: string;
  /** How to trust the file. */
  readonly advice: string;
}

const PLACEMENT_OPTIONS = C_CONSTANTS.PLACEMENT_OPTIONS.split(' ');
/** A closing brace, or a name with any kind of quotes, its colon and the start of its value. */
const TOKEN = /\}|(?<![\w\\-])([\w\\-]{1,64})(["'\x80-\xff]{0,3})[ \t\r\n]*:[ \t\r\n]*(\{|false|null)?/g;

/**
 * Prints the notice that the file is ignored.
 * @throws PlumpError PLUMP_CONFIG if the command starts jobs, which might reach a member that the file keeps them from.
 */
export function reportIgnored(file: IgnoredConfig, startsJobs: boolean, io: Pick<Io, 'err'>): void {
  const advice = withoutControls(file.advice, '?');
  const obstacle = startsJobs ? obstacleToJobs(file) : undefined;
  if (obstacle !== undefined)
    throw new PlumpError('PLUMP_CONFIG', `${file.name} ${file.distrust} and ${obstacle}`, { hint: advice });
  io.err(`plumpos: ${file.name} ${file.distrust}, so it is ignored`);
  io.err(`  ${advice}`);
}

function obstacleToJobs({ bytes, mayHaveText }: OwnedFile): string | undefined {
  if (bytes !== undefined) return restrictsPlacement(bytes) ? 'restricts where jobs run' : undefined;
  return mayHaveText ? 'is unreadable or too large, so it may restrict where jobs run' : undefined;
}

/**
 * Whether the text sets a placement option anywhere but in the object of a command other than `run` and `batch`. It is
 * searched instead of parsed, because a restriction counts even in a file with a syntax error, or in UTF-16.
 */
function restrictsPlacement(bytes: Buffer): boolean {
  let isForJobs = true;
  for (const [, name, quote, value] of bytes.toString('latin1').replaceAll('\0', '').matchAll(TOKEN)) {
    if (name === undefined) isForJobs = true;
    else if (value === '{' && quote !== '') isForJobs = mayBeOneOf(name, ['run', 'batch']);
    else if (isForJobs && value === undefined && mayBeOneOf(name, PLACEMENT_OPTIONS)) return true;
  }
  return false;
}

/** A name with an escape sequence could be any name. */
function mayBeOneOf(name: string, names: readonly string[]): boolean {
  return name.includes('\\u') || names.includes(name.toLowerCase());
}
