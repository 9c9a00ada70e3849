// Turns a user's list of `plumpos confine` into the rules of her file servers. See docs/internals/confinement.md.
import path from 'node:path';
import { bytesOf } from '../../../common/base/byte-text.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { isWithin } from '../../../common/base/is-within.ts';
import { shellWord } from '../../../common/base/shell-word.ts';
import type { Confinement, ConfinementChange, Exceptions } from '../../../common/model/job/confinement.ts';
import { MAX_LISTED } from '../../../common/model/job/listed-mounts.ts';
import { MFS } from '../../../common/model/mfs.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { isRuntimeState } from '../../../common/model/runtime-state.ts';

/** The letters by which jobs/homefs/grant.h knows the kinds. */
export const RULE_LETTERS = {
  write: 'w',
  read: 'r',
  system: 's',
  private: 'p',
  hide: 'h',
  all: 'a',
  allModes: 'A',
  closed: 'c',
  home: 'H',
  entry: 'e',
  inside: 'i',
} as const;
export type RuleKind = keyof typeof RULE_LETTERS;

/** The path is a byte string. In a list of rules, parents come first. */
export interface Rule {
  readonly kind: RuleKind;
  readonly path: string;
}

/** The paths are texts. */
export interface Owner {
  readonly uid: number;
  readonly home: string;
}

const SYSTEM = ['/usr', '/etc', '/opt', '/bin', '/sbin', '/lib', '/lib32', '/lib64', '/var/lib', '/var/cache'];
export const TEMPORARY = ['/tmp', '/var/tmp'];
const UNSERVED = ['/proc', '/sys', '/dev', MFS.directory];

export function privateDirectoryOf(uid: number): string {
  return `${PATHS.spool}/confined/${uid}`;
}

/** Returns where home keeps what the jobs see at the path of a private rule. */
export function sourceOf(uid: number, rule: Rule): string {
  return `${privateDirectoryOf(uid)}/${TEMPORARY.includes(rule.path) ? rule.path.slice(1).replace('/', '-') : 'cache'}`;
}

export function ruleOf(rules: readonly Rule[], file: string): Rule | undefined {
  return rules.findLast((rule) => isWithin(file, rule.path));
}

export function sortedRules(kinds: ReadonlyMap<string, RuleKind>): Rule[] {
  return [...kinds].map(([file, kind]) => ({ kind, path: file })).toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

/** Whether jobs can read the file that the user herself has at this path. */
export function isShared(rules: readonly Rule[], file: string): boolean {
  return ['write', 'read', 'system'].includes(ruleOf(rules, file)?.kind ?? '');
}

/**
 * @param installed the directories of `mounts --installed`
 * @param mountPoints byte strings. Each mount is a volume of its own, to which no rule of the outer one applies.
 */
export function rulesOf(
  list: Confinement,
  { uid, home }: Owner,
  installed: readonly string[],
  mountPoints: readonly string[],
): Rule[] {
  const kinds = new Map<string, RuleKind>();
  const add = (kind: RuleKind, paths: readonly string[]) => paths.forEach((each) => kinds.set(bytesOf(each), kind));
  const isListed = (file: string) => list.write.some((directory) => isWithin(file, directory));
  add(
    'system',
    SYSTEM.filter((directory) => !isListed(directory)),
  );
  add(
    'read',
    installed.filter((directory) => !isListed(directory) && !isWithin(home, directory)),
  );
  // Git runs the hooks and the commands that are configured there.
  add(
    'read',
    list.write.map((directory) => path.join(directory, '.git')),
  );
  add('private', [...TEMPORARY, path.join(home, '.cache')]);
  add('write', [`${PATHS.spool}/${uid}`]);
  for (const kind of ['hide', 'read', 'write'] as const) add(kind, list[kind]);
  const listed = sortedRules(kinds);
  for (const point of mountPoints.filter((each) => isShared(listed, each)))
    kinds.set(point, (ruleOf(listed, point) as Rule).kind);
  return sortedRules(kinds);
}

/** Returns the list after a change. @throws PlumpError PLUMP_USAGE */
export function changedList(before: Confinement, change: ConfinementChange, owner: Owner): Confinement {
  if (change.allow !== undefined)
    throw usage(
      '--allow changes the default rules, which do not apply while you have a list',
      'use --read, or list a directory',
    );
  const list = changed(before, change);
  checkList(list, owner);
  return list;
}

/** Returns the exceptions to the default rules after a change. @throws PlumpError PLUMP_USAGE */
export function changedExceptions(
  before: Exceptions,
  change: ConfinementChange,
  { home }: Owner,
  mountPoints: readonly string[],
): Exceptions {
  for (const file of change.hide ?? []) {
    const isMount = mountPoints.some((point) => isWithin(point, bytesOf(file)));
    const isNeeded = isMount || SYSTEM.some((directory) => isWithin(directory, file));
    const reason =
      unlistableReason(file, home) ?? (isNeeded ? 'it holds a mount or the installed software' : undefined);
    if (reason !== undefined) throw usage(`${file} cannot be hidden: ${reason}`, 'name a path inside it');
  }
  return changed(before, change);
}

function changed<Kind extends 'write' | 'read' | 'hide' | 'allow'>(
  before: Readonly<Record<Kind, readonly string[]>>,
  change: ConfinementChange,
): Record<Kind, string[]> {
  const kinds = Object.keys(before) as Kind[];
  const { remove = [] } = change;
  const unknown = remove.find((file) => !kinds.some((kind) => before[kind].includes(file)));
  if (unknown !== undefined) throw usage(`${unknown} is not in your list`, "'plumpos confine' prints it");
  const named = [...kinds.flatMap((kind) => change[kind] ?? []), ...remove];
  const next = (kind: Kind): string[] => {
    const files = new Set([...before[kind].filter((file) => !named.includes(file)), ...(change[kind] ?? [])]);
    if (files.size > MAX_LISTED) throw usage(`each list has at most ${MAX_LISTED} paths`);
    return [...files].toSorted();
  };
  return Object.fromEntries(kinds.map((kind) => [kind, next(kind)])) as Record<Kind, string[]>;
}

/** @throws PlumpError PLUMP_USAGE if the list would not keep the guarantee */
export function checkList({ write, read, hide }: Confinement, { home }: Owner): void {
  const system = SYSTEM.find((directory) => isWithin(home, directory));
  if (system !== undefined) throw usage(`your home directory is in ${system}, which counts as installed software`);
  for (const file of [...write, ...read, ...hide]) {
    const reason = unlistableReason(file, home);
    if (reason !== undefined) throw usage(`${file} cannot be listed: ${reason}`, "name your project's own directory");
  }
  const covered = hide.find((file) =>
    [...write, ...read].some((other) => isWithin(file, other) || isWithin(other, file)),
  );
  if (covered !== undefined)
    throw usage(
      `${covered} cannot be hidden, because hosts can read it through a listed path`,
      'move it out of that directory',
    );
}

function unlistableReason(file: string, home: string): string | undefined {
  if (isWithin(home, file)) return 'that would be your whole home directory';
  if (
    [...TEMPORARY, path.join(home, '.cache')].some((own) => isWithin(own, file)) ||
    isWithin(PATHS.spool, file) ||
    isWithin(file, PATHS.spool)
  )
    return 'jobs have their own directory there';
  return isRuntimeState(file) || UNSERVED.some((top) => isWithin(file, top))
    ? 'no job gets it from its home'
    : undefined;
}

/** Returns the command that lets jobs use a path, or advice if it cannot be listed. */
export function remedyFor(file: string, kind: 'read' | 'write', home: string): string {
  if (unlistableReason(file, home) !== undefined) return 'that directory cannot be listed as a whole';
  const command = `plumpos confine ${kind === 'read' ? '--read ' : ''}${shellWord(file)}`;
  return kind === 'read' && file.startsWith(`${home}/.`) ? `${command}, or --hide` : command;
}

function usage(message: string, hint?: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', message, hint === undefined ? {} : { hint });
}
