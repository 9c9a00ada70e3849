// Finds what a command needs that only its home has, so that the job gives the same result as the plain command.
import { lstatSync } from 'node:fs';
import path from 'node:path';
import { textOf } from '../../common/base/byte-text.ts';
import { mountOf, touchedMounts } from '../job/core/home-mounts.ts';
import type { UnfollowedMount } from '../../common/model/job/guest-ops.ts';
import type { HomeMount } from '../../common/model/job/job-spec.ts';
import { obstacle, type Obstacle } from '../../common/model/obstacles/obstacle.ts';
import { findClues } from '../../common/guesses/clues.ts';
import { withFileOn } from './linux/file-on-mount.ts';
import type { RunRequest } from './wire/decode.ts';

/** What a command needs of its home. */
export interface HomeNeeds {
  /** The mounts that it uses and that are not served. */
  readonly mounts: readonly UnfollowedMount[];
  /** The other things that keep it at home. */
  readonly used: readonly Obstacle[];
  readonly mayLockDirectory: boolean;
  /** Messages for the user. */
  readonly notes: readonly string[];
  /** Its SQLite databases in WAL mode. `isOpen` means that some process appears to have one open. */
  readonly databases: readonly { readonly path: string; readonly isOpen: boolean }[];
}

/** The circumstances of a request. */
export interface NeedsContext {
  readonly cwd: string;
  readonly followed: readonly HomeMount[];
  readonly unfollowed: readonly UnfollowedMount[];
  /** The user has chosen other members. That choice overrides a mere suspicion. */
  readonly isSentAway: boolean;
}

/** Both `plumpos run` and a capture decide by this. */
export function findHomeNeeds(request: RunRequest, context: NeedsContext): HomeNeeds {
  const { argv, env, extras = [] } = request.program;
  const clues = findClues({ cwd: context.cwd, argv, env, lines: request.clues });
  // The deputy has found the databases that are in WAL mode already. The command may create or convert the others.
  const walFiles = new Set([...request.databases, ...(clues.asksForWal ? clues.databases : [])]);
  const databases = [...walFiles].map((file) => ({
    path: file,
    isOpen: inspect(`${file}-shm`, context, () => true) === true,
  }));
  const inMemory = clues.sharedMemory.map((entry) => ({ ...entry, exists: isPresent(textOf(entry.path)) }));
  const each = (kind: 'unreadable-program' | 'memory-file' | 'home-fifo', files: readonly string[]) =>
    files.map((file) => obstacle(kind, { path: file }));
  const shared = (isWanted: (entry: (typeof inMemory)[number]) => boolean) =>
    inMemory.filter(isWanted).map((entry) => entry.path);
  const certain = [
    ...extras.flatMap(({ fd, kind }) =>
      typeof kind === 'object' && 'real' in kind ? obstacle('home-descriptor', { fd }) : [],
    ),
    ...each('unreadable-program', request.unreadable),
    ...each(
      'memory-file',
      shared(({ exists, isArgument }) => exists && isArgument),
    ),
  ];
  const suspected = [
    ...each(
      'memory-file',
      shared(({ exists, isArgument }) => exists !== isArgument),
    ),
    ...each('home-fifo', request.specials),
    // With --home the user lets the job migrate, and it has System V objects of its own.
    ...(clues.usesSystemV && request.where !== 'home' ? [obstacle('calls-system-v')] : []),
    ...(clues.readsDevices && request.where !== 'home' ? [obstacle('reads-devices')] : []),
    ...(clues.asksForWal && databases.length === 0 ? [obstacle('asks-for-wal')] : []),
  ];
  return {
    mounts: touchedMounts(context.unfollowed, pathsOf(context.cwd, request)).filter(({ mfs }) => mfs !== true),
    used: context.isSentAway ? certain : [...certain, ...suspected],
    notes: request.dropped.map((fd) => `the job does not get descriptor ${fd}, which cannot reach other members`),
    databases,
    mayLockDirectory: clues.callsFlock && !context.isSentAway,
  };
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
