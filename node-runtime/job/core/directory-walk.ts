// The rule that keeps a process from migrating in the middle of a directory walk.

/**
 * Device numbers change with a migration, so a walk that stays on one file system would skip the directories that it has
 * not entered yet. A process is in a walk while it holds a directory from which it has read.
 */
export function walkReason(directory: string, offset: bigint): string | undefined {
  const isWalk = offset !== 0n && !/^\/(proc|sys)(\/|$)/.test(directory);
  return isWalk ? `it is in the middle of reading the directory ${directory}` : undefined;
}
