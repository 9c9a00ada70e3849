// The rules that keep a process from migrating in the middle of a directory walk.
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { copiesOneFileSystem } from '../../../common/guesses/programs.ts';

/**
 * Device numbers change with a migration, so a walk that stays on one file system would skip the directories that it has
 * not entered yet. A process is in a walk while it holds a directory from which it has read.
 */
export function walkObstacle(directory: string, offset: bigint): Obstacle | undefined {
  const isWalk = offset !== 0n && !/^\/(proc|sys)(\/|$)/.test(directory);
  return isWalk ? obstacle('directory-walk', { path: directory }) : undefined;
}

/** @param name the kernel's name for the process */
export function closingWalkObstacle(name: string, argv: readonly string[]): Obstacle | undefined {
  return copiesOneFileSystem(name, argv) ? obstacle('one-file-system', { program: name }) : undefined;
}
