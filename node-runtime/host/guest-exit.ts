import type { GuestExit } from '../model/guest.ts';
import type { Guest } from './guest.ts';

/** What its host knows of the end of a guest. */
export function exitOf({ cgroup }: Pick<Guest, 'cgroup'>): GuestExit {
  return cgroup.outOfMemory > 0 ? { text: 'its memory was used up, and the kernel killed it' } : {};
}
