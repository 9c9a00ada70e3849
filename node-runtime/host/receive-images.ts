import { mkdirSync } from 'node:fs';
import { settleBoth } from '../base/settle-both.ts';
import { withIdleTimeout } from '../base/idle-timeout.ts';
import { PlumpError } from '../base/errors.ts';
import { makeGuestDev, mountImageTmpfs, removeMounts, resizeImageTmpfs } from './linux/guest-dev.ts';
import type { Guest } from './guest.ts';
import { storeImages } from './image-sink.ts';

const MORE_BYTES = 4 * 2 ** 20;
/** Longer than the sender waits: for memory, and for the other images. */
const MEMORY_STALLED_MS = 140_000;
const STALLED_MS = 30_000;

/** Takes the images of a guest's memory in, into memory set aside for all of them, and makes its network meanwhile. */
export async function receiveMemory(guest: Guest, stream: AsyncIterable<Uint8Array>): Promise<void> {
  const { paths, record } = guest;
  guest.note({ state: 'receiving', images: false });
  removeMounts([paths.dev, paths.images]);
  mkdirSync(paths.root, { recursive: true });
  makeGuestDev(paths.dev);
  mountImageTmpfs(paths.images, roomFor(guest));
  const { address, ownResolver } = record.want;
  await settleBoth(store(guest, stream, MEMORY_STALLED_MS), guest.makeNetwork(address, ownResolver));
}

/** Takes in the other images, after those of the memory. */
export async function receiveRest(guest: Guest, stream: AsyncIterable<Uint8Array>): Promise<void> {
  if (guest.record.state !== 'receiving')
    throw new PlumpError('PLUMP_REFUSED', `the memory images of job ${guest.ref.id} have not arrived`);
  // More may have been set aside meanwhile.
  resizeImageTmpfs(guest.paths.images, roomFor(guest));
  await store(guest, stream, STALLED_MS);
  guest.note({ images: true });
}

function roomFor({ record }: Guest): number {
  return record.want.imageBytes + MORE_BYTES;
}

/** A source that is silent for good must not keep this guest from being cleared away. */
function store({ paths, record, stop }: Guest, stream: AsyncIterable<Uint8Array>, idleMs: number): Promise<void> {
  const coming = withIdleTimeout(stream, { idleMs, signal: stop.signal });
  return storeImages({ images: paths.images, init: paths.init, bytes: record.want.imageBytes }, coming);
}
