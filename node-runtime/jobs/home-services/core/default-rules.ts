// Makes the rules of a user who has no list. See "Default rules" in docs/internals/confinement.md.
import path from 'node:path';
import { bytesOf } from '../../../common/base/byte-text.ts';
import { isWithin } from '../../../common/base/is-within.ts';
import {
  CLOSED_DIRECTORIES,
  CLOSED_FILES,
  DOUBTFUL_FILES,
  LOGIN_DIRECTORIES,
  LOGIN_FILES,
  PROGRAM_DIRECTORIES,
  SSH_AGENT_FILES,
} from '../../../common/guesses/home-files.ts';
import type { Exceptions } from '../../../common/model/job/confinement.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import { parentOf } from '../../job/core/home-mounts.ts';
import { aliasesOf, below, type RootedMount } from './bind-mounts.ts';
import { type Rule, type RuleKind, ruleOf, sortedRules } from './grant-rules.ts';

/** What the rules depend on in a job. */
export interface JobWishes {
  /** Its umask makes every file private, so a mode says nothing. */
  readonly hasPrivateUmask: boolean;
  readonly usesSshAgent: boolean;
  /** Its DISPLAY is a TCP port, as after `ssh -X`, and that is useless without the cookie. */
  readonly usesRemoteDisplay: boolean;
}

/** A symbolic link, the path that it names, and the real path of that. All are absolute byte strings. */
export interface HomeLink {
  readonly path: string;
  readonly targets: readonly string[];
}

export interface Surroundings extends JobWishes {
  /** The real path of the home directory, as a byte string. */
  readonly home: string;
  readonly exceptions: Exceptions;
  readonly links: readonly HomeLink[];
  readonly mounts: readonly RootedMount[];
}

const NAMED = [...CLOSED_DIRECTORIES, ...CLOSED_FILES, ...LOGIN_DIRECTORIES, ...PROGRAM_DIRECTORIES];

/** The names below the home directory whose links count, as patterns with parents first. */
export const LINK_PATTERNS: readonly string[] = [
  ...new Set([
    '.*',
    '.config/*',
    ...NAMED.flatMap((name) => [name, path.dirname(name)]).filter((name) => !/^\.(?:[^/]*|config\/[^/]*)$/.test(name)),
    ...[...CLOSED_DIRECTORIES, ...LOGIN_DIRECTORIES].map((directory) => `${directory}/*`),
  ]),
].toSorted((a, b) => a.split('/').length - b.split('/').length);

/** From the loosest to the strictest. */
const STRICTNESS: readonly RuleKind[] = ['inside', 'entry', 'system', 'read', 'closed'];

export function wishesOf({ umask, env, sshAgent }: Pick<JobSpec, 'umask' | 'env' | 'sshAgent'>): JobWishes {
  return {
    hasPrivateUmask: (umask & 0o044) === 0o044,
    usesSshAgent: sshAgent === true,
    usesRemoteDisplay: env.some((variable) => /^DISPLAY=(?!unix:)[\w.-]+:\d/.test(variable)),
  };
}

export function defaultRules(around: Surroundings): Rule[] {
  const { home, mounts, exceptions } = around;
  const inHome = (kind: RuleKind, names: readonly string[]): Rule[] =>
    names.map((name) => ({ kind, path: `${home}/${name}` }));
  const everywhere = (rules: readonly Rule[]): Rule[] =>
    rules.flatMap((rule) => aliasesOf(mounts, rule.path).map((alias) => ({ ...rule, path: alias })));
  const named = [
    { kind: 'home', path: home } as const,
    ...inHome('write', ['.cache']),
    ...inHome('system', PROGRAM_DIRECTORIES),
    ...inHome('read', [...LOGIN_DIRECTORIES, ...LOGIN_FILES]),
    ...inHome('closed', [...CLOSED_DIRECTORIES, ...CLOSED_FILES, ...(around.hasPrivateUmask ? DOUBTFUL_FILES : [])]),
  ];
  const kinds = new Map<string, RuleKind>([['/', around.hasPrivateUmask ? 'allModes' : 'all']]);
  for (const rule of everywhere(named)) kinds.set(rule.path, rule.kind);
  // A host can make links too, so a link never loosens a rule.
  const derived = everywhere(derivedRules(named, around)).toSorted((a, b) => a.path.length - b.path.length);
  for (const { kind, path: file } of derived) {
    const isStricter = STRICTNESS.indexOf(kind) > STRICTNESS.indexOf(kindAt([nearestRule(kinds, file)], file));
    if (isStricter && !isWithin(home, file)) kinds.set(file, kind);
  }
  const own = (kind: RuleKind, files: readonly string[]): Rule[] =>
    files.map((file) => ({ kind, path: bytesOf(file) }));
  const wished = [
    ...inHome('system', around.usesRemoteDisplay ? ['.Xauthority'] : []),
    ...inHome('system', around.usesSshAgent ? SSH_AGENT_FILES.readable : []),
    ...inHome('hide', around.usesSshAgent ? SSH_AGENT_FILES.missing : []),
  ];
  for (const rule of everywhere(withTargets(wished, around.links))) kinds.set(rule.path, rule.kind);
  // A host can replace an allowed path with a link, so that is not followed.
  const excepted = [...own('write', exceptions.allow), ...withTargets(own('hide', exceptions.hide), around.links)];
  for (const rule of everywhere(excepted).toSorted((a, b) => a.path.length - b.path.length)) {
    for (const file of kinds.keys()) if (file !== '/' && isWithin(file, rule.path)) kinds.delete(file);
    if (rule.path !== '/') kinds.set(rule.path, rule.kind);
  }
  return sortedRules(kinds);
}

/** Whether the server may refuse a host this file. Only it knows for sure, because the file's mode counts too. */
export function mayBeRefused(rules: readonly Rule[], file: string): boolean {
  return !['all', 'allModes', 'write'].includes(kindAt(rules, file));
}

function nearestRule(kinds: ReadonlyMap<string, RuleKind>, file: string): Rule {
  const kind = kinds.get(file);
  return kind === undefined ? nearestRule(kinds, parentOf(file)) : { kind, path: file };
}

/** Returns the kind that a rule for this very path would need in order to change nothing. */
function kindAt(rules: readonly Rule[], file: string): RuleKind {
  const { kind, path: top } = ruleOf(rules, file) ?? { kind: 'write', path: '/' };
  const rest = below(file, top);
  if (kind === 'home' && !rest.startsWith('/.')) return 'write';
  if (kind === 'home') return rest.lastIndexOf('/') === 0 ? 'entry' : 'inside';
  return kind === 'entry' && rest !== '' ? 'inside' : kind;
}

/** The rules for the other places at which hidden files lie: the targets of links, and the sources of mounts. */
function derivedRules(named: readonly Rule[], { home, links, mounts }: Surroundings): Rule[] {
  const sorted = named.toSorted((a, b) => a.path.length - b.path.length);
  const at = (file: string, place: string): Rule => ({ kind: kindAt(sorted, file), path: place });
  return [
    ...withTargets(named, links).slice(named.length),
    ...links.flatMap((link) => link.targets.map((target) => at(link.path, target))),
    ...mounts.flatMap((mount) => (isWithin(mount.path, home) ? at(mount.path, mount.path) : [])),
  ];
}

/** Adds the paths to which the rules' own paths lead. */
function withTargets(rules: readonly Rule[], links: readonly HomeLink[]): Rule[] {
  const moved = rules.flatMap((rule) =>
    links
      .filter((link) => isWithin(rule.path, link.path))
      .flatMap((link) => link.targets.map((target) => ({ ...rule, path: target + below(rule.path, link.path) }))),
  );
  return [...rules, ...moved];
}
