// Computes how much of a cgroup's memory a migration has to move.

/**
 * The entries of memory.stat that belong to the processes: private memory, shared memory and tmpfs, socket buffers,
 * kernel stacks and page tables. The rest is file cache, which the kernel can drop and which does not migrate.
 */
const PROCESS_MEMORY = /(?<=^(?:anon|shmem|sock|kernel_stack|pagetables) )\d+$/gm;

/**
 * Returns the bytes that the processes need and that migrate with them.
 * @param stat the text of memory.stat
 * @param swapped the text of memory.swap.current; swapped pages migrate too
 */
export function ownMemory(stat: string, swapped: string): number {
  const own: readonly string[] = stat.match(PROCESS_MEMORY) ?? [];
  return own.reduce((sum, bytes) => sum + Number(bytes), Number(swapped) || 0);
}
