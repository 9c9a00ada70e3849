// Keeps a job from making a mount namespace where its CPU would miscount, because the guard sees no files in one.
import { statSync, writeFileSync } from 'node:fs';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import type { Hold } from '../../../common/model/job/guest.ts';
import type { Guest } from '../guest.ts';

function markerOf({ paths }: Guest): string {
  return `${paths.dev}/${C_CONSTANTS.CONTAINER_MARKER}`;
}

/** While the marker exists, jobs/host/native/shim/containers.c holds each such call, and writes to the marker. */
export function watchContainers(guest: Guest): void {
  if (guest.spec.guard?.watched.some((trait) => trait === 'lzcnt' || trait === 'tzcnt') === true)
    writeFileSync(markerOf(guest), '', { flag: 'a', mode: 0o600 });
}

export function containerHold(guest: Guest): Hold | undefined {
  const isHeld = (statSync(markerOf(guest), { throwIfNoEntry: false })?.size ?? 0) > 0;
  return isHeld ? { urgency: 'needed', reason: 'container', file: '' } : undefined;
}
