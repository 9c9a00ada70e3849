// The rules that keep a process from migrating in the middle of a directory walk.
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';

/**
 * Device numbers change with a migration, so a walk that stays on one file system would skip the directories that it has
 * not entered yet. A process is in a walk while it holds a directory from which it has read.
 */
export function walkObstacle(directory: string, offset: bigint): Obstacle | undefined {
  const isWalk = offset !== 0n && !/^\/(proc|sys)(\/|$)/.test(directory);
  return isWalk ? obstacle('directory-walk', { path: directory }) : undefined;
}

/** These programs close each directory before they descend, so only their arguments show such a walk. */
export const CLOSING_WALKERS: ReadonlySet<string> = new Set(['cp', 'rsync']);

/** `-x` in a group of options, or `--one-file-system`, which cp lets its users abbreviate. */
const ONE_FILE_SYSTEM = /^(?:-[A-Za-z\d]*x|--o(?:n(?:e(?:-.*)?)?)?$)/;

/** @param name the kernel's name for the process */
export function closingWalkObstacle(name: string, argv: readonly string[]): Obstacle | undefined {
  const options = argv.slice(1, argv.includes('--') ? argv.indexOf('--') : undefined);
  const isWalk = CLOSING_WALKERS.has(name) && options.some((option) => ONE_FILE_SYSTEM.test(option));
  return isWalk ? obstacle('one-file-system', { program: name }) : undefined;
}
