// Finds the minimum RAM with which a node joins the cluster.
import type { BootRequest } from '#builder/lab/boot-request.ts';
import type { VmTools } from '#builder/lab/types.ts';
import { joinTime } from './machines.ts';

/** Resolution of the search. */
const STEP_MB = 8;
/** Several times a normal boot. A node that needs longer is thrashing and counts as too small. */
const CPU_LIMIT_SECONDS = 100;

/** Bisects between a size that is too small and one that is enough, and returns the minimum in MB. */
export async function findMinRam(
  tools: VmTools,
  medium: BootRequest['medium'],
  [tooLittle, enough]: readonly [number, number],
): Promise<number> {
  let [low, high] = [tooLittle, enough];
  while (high - low > STEP_MB) {
    const memoryMB = Math.round((low + high) / 2 / STEP_MB) * STEP_MB;
    const joins = await joinTime(tools, { medium, memoryMB }, CPU_LIMIT_SECONDS).then(
      () => true,
      () => false,
    );
    console.error(`  ${medium} with ${memoryMB} MB: ${joins ? 'joins' : 'does not join'}`);
    if (joins) high = memoryMB;
    else low = memoryMB;
  }
  return high;
}
