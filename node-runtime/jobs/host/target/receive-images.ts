// The target's side of the steps from `prepare` to `send`: sets the guest up and receives its images.
import { mkdirSync } from 'node:fs';
import { withIdleTimeout } from '../../../common/base/idle-timeout.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import type { FileParts } from '../../../common/model/job/guest.ts';
import { settleBoth } from '../../../common/base/settle-both.ts';
import { growOnDemand } from '../core/growing-reservation.ts';
import { mayRunAway } from '../core/host-rules.ts';
import { makeGuestDev, mountImageTmpfs, removeMounts, resizeImageTmpfs, usedBytes } from '../linux/guest-dev.ts';
import type { Guest } from '../guest.ts';
import { storeImages } from './image-sink.ts';
import { loadCriuForRestore } from './restore-guest.ts';
import { prefetchLibraries } from '../files/libraries.ts';

const EXTRA_IMAGE_BYTES = 4 * 2 ** 20;
/** Idle timeouts for the memory and for the other images. They are longer than the sender's, so that it fails first. */
const MEMORY_IDLE_TIMEOUT_MS = 140_000;
const IDLE_TIMEOUT_MS = 30_000;

/** Enlarges a guest's reservation for images. @throws PlumpError PLUMP_REFUSED if this member lacks the memory */
export type Widen = (guest: Guest, imageBytes: number) => void;

/** The `prepare` step: does everything that needs no images, while the job still runs on the source. */
export async function prepareGuest(guest: Guest, spec: JobSpec, libraries: FileParts = []): Promise<void> {
  const { context, ref } = guest;
  if (!mayRunAway(spec))
    throw new PlumpError('PLUMP_REFUSED', `cannot prepare for job ${ref.id}: it may run only at its home`);
  await expectImages(guest);
  if (!guest.atHome && spec.network !== 'host') await context.links.tunnel(ref.home);
  await context.clients.open(ref.home, spec);
  await settleBoth(loadCriuForRestore(guest, spec), prefetchLibraries(guest, spec, libraries));
}

/** Receives memory: a round of a pre-copy, or that of the dump. */
export async function receiveMemory(guest: Guest, stream: AsyncIterable<Uint8Array>, widen: Widen): Promise<void> {
  await expectImages(guest);
  await store(guest, stream, MEMORY_IDLE_TIMEOUT_MS, widen);
}

/** Receives the remaining images, which follow the memory. */
export async function receiveRest(guest: Guest, stream: AsyncIterable<Uint8Array>, widen: Widen): Promise<void> {
  guest.life.admit('receive');
  await store(guest, stream, IDLE_TIMEOUT_MS, widen);
  guest.update({ images: true });
}

/** Creates the guest's /dev, image tmpfs and network, unless that is done. */
async function expectImages(guest: Guest): Promise<void> {
  const { paths, record } = guest;
  if (record.images)
    throw new PlumpError('PLUMP_REFUSED', `job ${guest.ref.id} expects no more memory: its images are complete`);
  if (guest.life.admit('prepare') === 'done') return;
  removeMounts([paths.dev, paths.images]);
  mkdirSync(paths.root, { recursive: true });
  makeGuestDev(paths.dev);
  mountImageTmpfs(paths.images, imageTmpfsBytes(guest));
  await guest.makeNetwork(record.want.address, record.want.ownResolver);
  guest.life.beginReceiving();
}

function imageTmpfsBytes({ record }: Guest): number {
  return record.want.imageBytes + EXTRA_IMAGE_BYTES;
}

/** The timeout and the signal ensure that a silent source cannot block the removal of this guest. */
function store(guest: Guest, stream: AsyncIterable<Uint8Array>, idleMs: number, widen: Widen): Promise<void> {
  const { paths, record, stop } = guest;
  // The `widen` step may have enlarged the reservation.
  resizeImageTmpfs(paths.images, imageTmpfsBytes(guest));
  const incoming = withIdleTimeout(stream, { idleMs, signal: stop.signal });
  const grow = growOnDemand({
    bytes: () => guest.record.want.imageBytes,
    usedBytes: () => usedBytes(paths.images),
    widen: (bytes) => tryWiden(guest, bytes, widen),
  });
  return storeImages({ images: paths.images, init: paths.init, bytes: record.want.imageBytes, grow }, incoming);
}

function tryWiden(guest: Guest, bytes: number, widen: Widen): boolean {
  try {
    widen(guest, bytes);
  } catch (error) {
    if (error instanceof PlumpError && error.code === 'PLUMP_REFUSED') return false;
    throw error;
  }
  resizeImageTmpfs(guest.paths.images, imageTmpfsBytes(guest));
  return true;
}
