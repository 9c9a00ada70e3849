// Finds what a command needs that only its home has, so that the job gives the same result as the plain command.
import { closeSync, constants, lstatSync, openSync, readlinkSync, readSync, statSync } from 'node:fs';
import path from 'node:path';
import { textOf } from '../base/byte-text.ts';
import { mountOf, touchedMounts } from '../job/core/home-mounts.ts';
import type { UnfollowedMount } from '../model/guest-ops.ts';
import type { HomeMount } from '../model/job-spec.ts';
import { findClues } from './core/clues.ts';
import { withFileOn } from './linux/file-on-mount.ts';
import type { RunRequest } from './wire/decode.ts';

/** What a command needs of its home. */
export interface HomeNeeds {
  /** The things that it uses and that keep it at home, each with the reason. */
  readonly used: readonly UnfollowedMount[];
  /** Messages for the user. */
  readonly notes: readonly string[];
  /** Its SQLite databases in WAL mode. `isOpen` means that some process appears to have one open. */
  readonly databases: readonly { readonly path: string; readonly isOpen: boolean }[];
}

/** The circumstances of a request. */
export interface NeedsContext {
  readonly cwd: string;
  readonly uid: number;
  readonly followed: readonly HomeMount[];
  readonly unfollowed: readonly UnfollowedMount[];
  /** The user has chosen other members. That choice overrides a mere suspicion. */
  readonly isSentAway: boolean;
}

export const WAL_REASON = 'a SQLite database in WAL mode works on only one member at a time';
const DIRECTORY_LOCK_REASON = 'it may lock a directory, and such a lock holds only on one member';
const SYSTEM_V_REASON = 'its semaphores, queues and memory exist only on this machine';
/** See "The Database Header" in SQLite's file format: the write version at this offset is 2 for WAL. */
const WRITE_VERSION_OFFSET = 18;
/** A database consists of whole pages, so most other files are not even opened. */
const MIN_PAGE_BYTES = 512;

/** Both `plumpos run` and a capture decide by this. */
export function findHomeNeeds(request: RunRequest, context: NeedsContext): HomeNeeds {
  const { argv, env, extras = [] } = request.program;
  const clues = findClues({ cwd: context.cwd, argv, env, lines: request.clues });
  const databases = findWalDatabases(request.databases, clues.mentioned, context);
  const inMemory = clues.sharedMemory.map((entry) => ({ ...entry, exists: isPresent(textOf(entry.path)) }));
  const certain = [
    ...touchedMounts(context.unfollowed, pathsOf(context.cwd, request)).filter(({ mfs }) => mfs !== true),
    ...extras.flatMap(({ fd, kind }) =>
      typeof kind === 'object' && 'real' in kind ? [{ path: `descriptor ${fd}`, reason: cannotForward(fd) }] : [],
    ),
    ...request.unreadable.map((file) => ({ path: file, reason: 'its user may execute it, but not read it' })),
    ...inMemory.filter(({ exists, isArgument }) => exists && isArgument).map(asSharedMemory),
  ];
  const suspected = [
    ...inMemory.filter(({ exists, isArgument }) => exists !== isArgument).map(asSharedMemory),
    ...request.specials.map((file) => ({
      path: file,
      reason: 'a FIFO or socket connects only processes of one member',
    })),
    ...clues.locked
      .filter((file) => inspect(file, context, (opened) => statSync(opened).isDirectory()) === true)
      .map((directory) => ({ path: directory, reason: 'a flock on a directory holds only on one member' })),
    // With --home the user lets the job migrate, and it has System V objects of its own.
    ...(clues.callsFlock && request.where !== 'home' ? [{ path: 'flock', reason: DIRECTORY_LOCK_REASON }] : []),
    ...(clues.usesSystemV && request.where !== 'home' ? [{ path: 'System V IPC', reason: SYSTEM_V_REASON }] : []),
  ];
  return {
    used: context.isSentAway ? certain : [...certain, ...suspected],
    notes: request.dropped.map((fd) => `the job does not get descriptor ${fd}, which cannot reach other members`),
    databases,
  };
}

function asSharedMemory(entry: { readonly path: string }): UnfollowedMount {
  return { path: entry.path, reason: 'it is in the memory of this machine' };
}

function cannotForward(fd: number): string {
  return `it cannot be forwarded to other members (close it with ${fd}>&- if the program does not need it)`;
}

function isPresent(file: string): boolean {
  try {
    return lstatSync(file, { throwIfNoEntry: false }) !== undefined;
  } catch {
    return false;
  }
}

function inspect<T>(file: string, { followed }: NeedsContext, use: (opened: string) => T): T | undefined {
  const mount = mountOf(followed, file);
  return mount === undefined || mount.remote === true ? undefined : withFileOn(textOf(mount.path), textOf(file), use);
}

/**
 * Returns each database once, by its real path, so that jobs which use different links to it still meet.
 * @param known the databases that the deputy has recognised; one that the agent cannot read counts as in WAL mode
 */
function findWalDatabases(
  known: readonly string[],
  mentioned: readonly string[],
  context: NeedsContext,
): HomeNeeds['databases'] {
  const realPathOf = (file: string) =>
    inspect(file, context, (opened) =>
      (isInWalMode(opened, context.uid) ?? known.includes(file)) ? readlinkSync(opened, 'latin1') : undefined,
    );
  const found = new Set([...known, ...mentioned].flatMap((file) => realPathOf(file) ?? []));
  return [...found].map((file) => ({ path: file, isOpen: inspect(`${file}-shm`, context, () => true) === true }));
}

/**
 * The agent is root, so it reads only a file that the user may well be able to read too. Returns undefined if that
 * fails.
 */
function isInWalMode(file: string, uid: number): boolean | undefined {
  const status = statSync(file);
  if (!status.isFile() || status.size === 0 || status.size % MIN_PAGE_BYTES !== 0) return false;
  if (status.uid !== uid && (status.mode & 0o044) === 0) return false;
  const header = Buffer.alloc(WRITE_VERSION_OFFSET + 1);
  let fd: number | undefined;
  try {
    fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    readSync(fd, header);
  } catch {
    return undefined;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
  return header.toString('latin1', 0, 15) === 'SQLite format 3' && header[WRITE_VERSION_OFFSET] === 2;
}

/** The paths that the job may use: its directory, program, interpreters, possible file arguments and stdio files. */
function pathsOf(cwd: string, { program: { argv, stdio, extras = [] }, files }: RunRequest): string[] {
  const args = argv.filter((arg) => !arg.startsWith('-')).map((arg) => path.resolve(cwd, arg));
  const descriptors = [...stdio, ...extras.map(({ kind }) => kind)];
  return [
    cwd,
    ...files,
    ...args,
    ...descriptors.flatMap((fd) => (typeof fd === 'object' && 'path' in fd ? [fd.path] : [])),
  ];
}
