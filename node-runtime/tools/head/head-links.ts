// Creates and removes the symbolic links from /usr/local into a head's program tree.
import { existsSync, lstatSync, mkdirSync, readlinkSync, rmdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { SLURM_PROFILE } from '../../common/model/job/submission.ts';
import { isReadOnly } from './relocate-tree.ts';

/** A symbolic link at the path `at` that points to `to`. */
export interface HeadLink {
  readonly at: string;
  readonly to: string;
}

/** PATH, bash-completion and man all search below this prefix, for every user. */
export const LOCAL = '/usr/local';
const COMPLETIONS = 'share/bash-completion/completions';
const MAN_PAGE = 'share/man/man1/plumpos.1';
export const PROFILE = '/etc/profile.d/plumpos.sh';
const SLURM_LINK = '/etc/profile.d/plumpos-slurm.sh';

/** The files of the tree that links point to. */
export interface LinkTargets {
  readonly program: string;
  readonly completion: string;
  /** Undefined if the manual page is installed elsewhere. */
  readonly manPage: string | undefined;
}

/**
 * Returns the links to create for these command names. A link never replaces an existing file and never shadows a
 * program of the same name in PATH. Such a program also keeps its own completion.
 */
export function headLinks(
  names: readonly string[],
  { program, completion, manPage }: LinkTargets,
  local: string = LOCAL,
  searchPath: string = process.env['PATH'] ?? '',
): HeadLink[] {
  const available = names.filter(
    (name) =>
      !entryExists(path.join(local, 'bin', name)) &&
      !searchPath.split(':').some((directory) => directory !== '' && existsSync(path.join(directory, name))),
  );
  const help = [
    ...available.map((name) => ({ at: path.join(local, COMPLETIONS, name), to: completion })),
    ...(manPage === undefined ? [] : [{ at: path.join(local, MAN_PAGE), to: manPage }]),
  ];
  return [
    ...available.map((name) => ({ at: path.join(local, 'bin', name), to: program })),
    ...help.filter(({ at }) => !entryExists(at)),
  ];
}

/** Returns the link that lets a login shell in a Slurm job find Slurm's commands, if it is missing and possible. */
export function slurmProfileLinks(tree: string): HeadLink[] {
  const link = { at: SLURM_LINK, to: path.join(tree, SLURM_PROFILE) };
  return existsSync(link.to) && !entryExists(link.at) && !isReadOnly('/etc') ? [link] : [];
}

/** Returns the links that an earlier join has created for these command names. */
export function existingLinks(names: readonly string[], tree: string): string[] {
  const local = [MAN_PAGE, ...names.flatMap((name) => [`bin/${name}`, `${COMPLETIONS}/${name}`])];
  return [PROFILE, SLURM_LINK, ...local.map((file) => path.join(LOCAL, file))].filter((at) => pointsInto(at, tree));
}

/** Returns the missing parent directories of these files, outermost first. */
export function missingDirectories(files: readonly string[]): string[] {
  const missing = new Set<string>();
  const visit = (directory: string) => {
    if (existsSync(directory)) return;
    visit(path.dirname(directory));
    missing.add(directory);
  };
  for (const file of files) visit(path.dirname(file));
  return [...missing];
}

/** Creates the links and their parent directories. */
export function makeLinks(links: readonly HeadLink[]): void {
  for (const { at, to } of links) {
    mkdirSync(path.dirname(at), { recursive: true });
    symlinkSync(to, at);
  }
}

/** Removes the links that still point into the tree. */
export function removeLinks(links: readonly string[], tree: string): void {
  for (const link of links) if (pointsInto(link, tree)) rmSync(link);
}

/** Removes the directories that are empty, innermost first. */
export function removeEmptyDirectories(directories: readonly string[]): void {
  for (const directory of directories.toReversed()) {
    try {
      rmdirSync(directory);
    } catch {
      // The directory holds another program's file, or it is gone already.
    }
  }
}

function entryExists(file: string): boolean {
  return lstatSync(file, { throwIfNoEntry: false }) !== undefined;
}

function pointsInto(link: string, tree: string): boolean {
  try {
    return readlinkSync(link).startsWith(`${tree}/`);
  } catch {
    return false;
  }
}
