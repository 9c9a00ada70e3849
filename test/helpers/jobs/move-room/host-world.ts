// What an in-memory host needs from its MoveRoom, and the small helpers of its operations.
import type { Clock } from '#runtime/common/base/clock.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { GuestRef } from '#runtime/common/model/job/guest.ts';
import type { HostOps, ImageReceiver } from '#runtime/common/model/job/guest-ops.ts';
import type { HomeFiles } from './home-files.ts';
import type { MemoryImage } from './memory-guest.ts';
import type { MemoryHost } from './memory-host.ts';

export interface HostWorld {
  readonly clock: Clock;
  readonly files: HomeFiles;
  /** Transfers images to another member. Rejects if that member is unreachable. */
  carry(from: string, to: string, deliver: (host: MemoryHost) => Promise<void>): Promise<void>;
  /** Passes a stream of a checkpoint to home. */
  save(token: string, image: MemoryImage | undefined): void;
  /** Whether jobs hold a file lock. */
  readonly locks: boolean;
}

/** A failure of the next call of an operation. */
export interface HostFault {
  readonly on: keyof HostOps | keyof ImageReceiver;
  /** `hangs` fails at the watchdog's timeout, and `is slow` succeeds after minutes. */
  readonly what: 'fails' | 'hangs' | 'is refused' | 'is slow' | 'has no room';
}

export function key({ home, id, generation }: GuestRef): string {
  return `${home} ${id} ${generation}`;
}

export function refused(text: string): PlumpError {
  return new PlumpError('PLUMP_REFUSED', text);
}
