// Words the notes that a confined user's servers have left about one job (jobs/homefs/server/confined/confinement.c).
import { lstatSync, rmSync, type Stats } from 'node:fs';
import path from 'node:path';
import { textOf } from '../../common/base/byte-text.ts';
import { withoutControls } from '../../common/base/controls.ts';
import type { Refusals } from '../../common/model/job/confinement.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import { type Owner, remedyFor, type Rule, ruleOf, sourceOf, TEMPORARY } from './core/grant-rules.ts';

const KINDS = ['read', 'write', 'link', 'configuration', 'missed', 'older', 'listed', 'created'] as const;
type Kind = (typeof KINDS)[number];
type Context = Owner & { readonly rules: readonly Rule[] };

const MAX_TEXTS_PER_KIND = 4;
const MAX_PATH_LENGTH = 400;
/** Python and Java write these on the side, and no result depends on them. */
const HARMLESS = /\/(?:__pycache__|hsperfdata_[^/]*)(?:\/|$)/;

/** Each text names one path, so that a batch can print it once. @param prefix the path of the notes without their kind */
export function readRefusals(prefix: string, context: Context, deletes: boolean): Refusals | undefined {
  const notes = KINDS.map((kind) => [kind, readText(`${prefix}.${kind}`).split('\0').slice(0, -1)] as const);
  const texts = notes.flatMap(([kind, files]) => {
    if (deletes && files.length > 0) rmSync(`${prefix}.${kind}`, { force: true });
    const wanted = [...new Set(files)].filter((file) => kind === 'read' || !HARMLESS.test(file));
    // The remedy for a directory also cures the files in it.
    wanted.sort((a, b) => a.length - b.length);
    return [...new Set(wanted.flatMap((file) => wordNote(kind, file, context) ?? []))].slice(0, MAX_TEXTS_PER_KIND);
  });
  const failsJob = notes.some(([kind, files]) => kind === 'read' && files.length > 0);
  return texts.length === 0 ? undefined : { texts: texts.map((text) => withoutControls(text, '?')), failsJob };
}

function wordNote(kind: Kind, bytes: string, context: Context): string | undefined {
  const file = textOf(bytes).slice(0, MAX_PATH_LENGTH);
  switch (kind) {
    case 'read':
      return `a confined job fails, because it could not read ${file} (${remedyFor(file, 'read', context.home)})`;
    case 'write':
      return `a confined job could not change ${file} (${remedyFor(writableAround(bytes, context), 'write', context.home)})`;
    case 'link':
      return `a confined job could not make ${file} a link that leads out of your writable directories`;
    case 'configuration':
      return `a confined job could not change ${file}, which sets the options of your commands`;
    default:
      return wordPrivateNote(kind, bytes, context);
  }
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
