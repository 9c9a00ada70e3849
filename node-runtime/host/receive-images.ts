// The target's side of the `dump` and `send` steps: receives the images into the reserved memory.
import { mkdirSync } from 'node:fs';
import { settleBoth } from '../base/settle-both.ts';
import { withIdleTimeout } from '../base/idle-timeout.ts';
import { PlumpError } from '../base/errors.ts';
import { makeGuestDev, mountImageTmpfs, removeMounts, resizeImageTmpfs } from './linux/guest-dev.ts';
import type { Guest } from './guest.ts';
import { storeImages } from './image-sink.ts';

const EXTRA_IMAGE_BYTES = 4 * 2 ** 20;
/** Idle timeouts for the memory and for the other images. They are longer than the sender's, so that it fails first. */
const MEMORY_IDLE_TIMEOUT_MS = 140_000;
const IDLE_TIMEOUT_MS = 30_000;

/** Mounts the image tmpfs and receives the memory images. The guest's network is created concurrently. */
export async function receiveMemory(guest: Guest, stream: AsyncIterable<Uint8Array>): Promise<void> {
  const { paths, record } = guest;
  guest.update({ state: 'receiving', images: false });
  removeMounts([paths.dev, paths.images]);
  mkdirSync(paths.root, { recursive: true });
  makeGuestDev(paths.dev);
  mountImageTmpfs(paths.images, imageTmpfsBytes(guest));
  const { address, ownResolver } = record.want;
  await settleBoth(store(guest, stream, MEMORY_IDLE_TIMEOUT_MS), guest.makeNetwork(address, ownResolver));
}

/** Receives the remaining images, which follow the memory. */
export async function receiveRest(guest: Guest, stream: AsyncIterable<Uint8Array>): Promise<void> {
  if (guest.record.state !== 'receiving')
    throw new PlumpError('PLUMP_REFUSED', `the memory images of job ${guest.ref.id} have not arrived`);
  // The `widen` step may have enlarged the reservation.
  resizeImageTmpfs(guest.paths.images, imageTmpfsBytes(guest));
  await store(guest, stream, IDLE_TIMEOUT_MS);
  guest.update({ images: true });
}

function imageTmpfsBytes({ record }: Guest): number {
  return record.want.imageBytes + EXTRA_IMAGE_BYTES;
}

/** The timeout and the signal ensure that a silent source cannot block the removal of this guest. */
function store({ paths, record, stop }: Guest, stream: AsyncIterable<Uint8Array>, idleMs: number): Promise<void> {
  const incoming = withIdleTimeout(stream, { idleMs, signal: stop.signal });
  return storeImages({ images: paths.images, init: paths.init, bytes: record.want.imageBytes }, incoming);
}
