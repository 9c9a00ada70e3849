// Words the refusals that a user's servers have noted about one job (jobs/homefs/server/confined/confinement.c).
import { lstatSync, type Stats } from 'node:fs';
import path from 'node:path';
import { textOf } from '../../common/base/byte-text.ts';
import { shellWord } from '../../common/base/shell-word.ts';
import { type Owner, remedyFor, type Rule, ruleOf, sourceOf, TEMPORARY } from './core/grant-rules.ts';

export const REFUSAL_KINDS = [
  'read',
  'write',
  'link',
  'configuration',
  'missed',
  'older',
  'listed',
  'created',
] as const;
type Kind = (typeof REFUSAL_KINDS)[number];
type Context = Owner & { readonly rules: readonly Rule[] };

const MAX_PATH_LENGTH = 400;
/** The home directory, and the directories in it through which a host could make the user run its programs. */
const TOO_WIDE = ['', '/.config', '/.config/autostart', '/.local', '/.local/bin', '/.local/share'];

/** Returns a path (bytes) for a message. */
export function shown(bytes: string): string {
  return textOf(bytes).slice(0, MAX_PATH_LENGTH);
}

export function wordRefusal(kind: Kind, bytes: string, context: Context): string | undefined {
  const file = shown(bytes);
  switch (kind) {
    case 'read':
      return `a confined job fails, because it could not read ${file} (${remedyFor(file, 'read', context.home)})`;
    case 'write':
      return `a confined job fails, because it could not change ${file} (${remedyForChange(bytes, context)})`;
    case 'link':
      return `a confined job fails, because it could not make ${file} a link that leads out of your writable directories (let it copy the file)`;
    case 'configuration':
      return `a confined job fails, because it could not change ${file}, which sets the options of your commands`;
    default:
      return wordPrivateNote(kind, bytes, context);
  }
}

/** A directory of programs or login files is allowed as a whole, because a new file there often has a temporary name. */
export function wordDefaultRefusal(kind: Kind, bytes: string, { rules }: Context): string {
  const rule = ruleOf(rules, bytes);
  const isReadOnly = kind === 'write' && (rule?.kind === 'read' || rule?.kind === 'system');
  const word = shellWord(shown(isReadOnly ? rule.path : bytes));
  const hide = kind === 'read' ? `; if it can do without: plumpos confine --hide ${word}` : '';
  const cure = `run it with --home --nomig${hide}; or give it to them: plumpos confine --allow ${word}`;
  return `the job fails, because other PCs may not ${kind === 'read' ? 'read' : 'change'} ${shown(bytes)} (${cure})`;
}

/** Git runs the hooks in .git, so no cure opens that. */
function remedyForChange(bytes: string, context: Context): string {
  const { home } = context;
  const [file, directory] = [textOf(bytes), writableAround(bytes, context)];
  if (/\/\.git(?:\/|$)/.test(file)) return 'run that git command outside of the job';
  const isTooWide = TOO_WIDE.some((name) => directory === home + name) && ruleOf(context.rules, bytes) === undefined;
  if (isTooWide && file.startsWith(`${home}/.`)) return `plumpos confine --hide ${shellWord(file)}`;
  return remedyFor(directory, 'write', home);
}

/** A listed path that is read-only is made writable as a whole. */
function writableAround(bytes: string, { rules }: Context): string {
  const rule = ruleOf(rules, bytes);
  if (rule?.kind === 'read') return textOf(rule.path);
  return textOf(rule === undefined && stateOf(bytes)?.isDirectory() === true ? bytes : path.dirname(bytes));
}

/** Of the cache directory, only a file that is missed and not created anew is worth a warning. */
function wordPrivateNote(kind: Kind, bytes: string, { uid, rules }: Context): string | undefined {
  const rule = ruleOf(rules, bytes);
  if (rule?.kind !== 'private' || (kind !== 'missed' && !TEMPORARY.includes(rule.path))) return undefined;
  const [directory, own] = [sourceOf(uid, rule), `the jobs' own ${textOf(rule.path)}`];
  const exists = stateOf(directory + bytes.slice(rule.path.length)) !== undefined;
  if (exists === (kind === 'missed')) return undefined;
  if (kind === 'missed') return `a confined job did not find ${textOf(bytes)}, because it looked in ${own}`;
  if (kind === 'older') return `a confined job used an older ${textOf(bytes)} than yours, from ${own}`;
  return `a confined job has ${kind === 'listed' ? 'listed' : 'left files in'} ${own}, which is ${directory}`;
}

export function stateOf(bytes: string): Stats | undefined {
  try {
    return lstatSync(Buffer.from(bytes, 'latin1'));
  } catch {
    return undefined;
  }
}
