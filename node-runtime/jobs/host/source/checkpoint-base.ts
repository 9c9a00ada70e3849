// Lets a guest's next checkpoint send only the memory that was written since its last one.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { PrecopyChain } from '../../../system/criu/wire/precopy-chain.ts';
import type { GuestPaths } from '../../../common/model/job/guest-paths.ts';

/**
 * The state after an incremental dump, which has reset the dirty bits. Every later run of CRIU resets them again, so
 * each `link` step takes the base away, whether it belongs to a checkpoint or to a migration.
 */
export interface CheckpointBase {
  /** The token of that checkpoint. Home names it only if it has stored the checkpoint. */
  readonly token: string;
  readonly chain: PrecopyChain;
  /** CRIU compares the time in this image with the start of each task, to detect a reused PID. */
  readonly inventory: Buffer;
}

export function baseAfterDump(paths: GuestPaths, token: string, chain: PrecopyChain): CheckpointBase {
  return { token, chain, inventory: readFileSync(`${paths.images}/inventory.img`) };
}

/** The base acts as round 0 of the pre-copy. */
export function installBase(paths: GuestPaths, { inventory }: CheckpointBase): void {
  mkdirSync(`${paths.rounds}/0`, { recursive: true });
  writeFileSync(`${paths.rounds}/0/inventory.img`, inventory);
}
