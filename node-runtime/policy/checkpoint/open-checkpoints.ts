// Opens this member's store of checkpoints, and connects it to the image streams between members.
import path from 'node:path';
import { textOf } from '../../common/base/byte-text.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { CheckpointStore } from '../../jobs/home/core/checkpoints/checkpoint-store.ts';
import { isServed } from '../../jobs/job/core/home-mounts.ts';
import { flushFileSystems, isWriteError } from '../../system/linux/files/flush-file-systems.ts';
import type { GuestRef } from '../../common/model/job/guest.ts';
import type { ImagePart, ImageReceiver, SendImages } from '../../common/model/job/guest-ops.ts';
import type { JobSpec } from '../../common/model/job/job-spec.ts';
import { RECEIVERS } from '../../network/rpc/image-server.ts';
import type { SettingsFile } from '../settings/job-settings.ts';
import { CheckpointFiles } from './checkpoint-files.ts';
import { realDisk } from './disk.ts';

export interface CheckpointsDeps {
  /** The overlay address of this member. */
  readonly self: string;
  readonly stateDirectory: string;
  readonly settings: Pick<SettingsFile, 'get'>;
  /** Sends images to another member. */
  readonly send: SendImages;
  /** Returns the receiver of images that are not those of a new checkpoint. */
  guests(): ImageReceiver;
}

export interface OpenCheckpoints {
  readonly store: CheckpointStore;
  /** Receives the images of both checkpoints and guests. */
  readonly receiver: ImageReceiver;
  /** Sends images to any member, including this one. */
  readonly send: SendImages;
}

/** Writing back a slow USB disk can take minutes. */
const FLUSH_TIMEOUT_MS = 600_000;

export function openCheckpoints(deps: CheckpointsDeps): OpenCheckpoints {
  const { self, settings, guests } = deps;
  const receiverOf = (part: ImagePart): ImageReceiver['receive'] => {
    return (ref, sender, token, images) =>
      store.incomingFor(ref, sender, token)?.receive(part, images) ??
      guests()[RECEIVERS[part]](ref, sender, token, images);
  };
  const send: SendImages = async (ref, to, part, images) => {
    if (to.overlay !== self) return await deps.send(ref, to, part, images);
    const target: GuestRef = { ...ref, generation: to.generation };
    // A receiver that fails stops reading, and the stream may hold a file open.
    await receiverOf(part)(target, self, to.token, images).finally(() => close(images));
  };
  const store: CheckpointFiles = new CheckpointFiles({
    disk: realDisk(path.join(deps.stateDirectory, 'checkpoints')),
    send,
    quotaBytes: () => settings.get().checkpointsMB * 2 ** 20,
    flushFiles,
  });
  const receiver: ImageReceiver = {
    admit: async (...args) => store.incomingFor(...args)?.signal ?? (await guests().admit(...args)),
    receiveShim: receiverOf('shim'),
    receiveRound: receiverOf('round'),
    receiveMemory: receiverOf('memory'),
    receive: receiverOf('rest'),
  };
  return { store, receiver, send };
}

/** Does not wait, because a stream ends only after the chunk that it is waiting for. */
function close(stream: AsyncIterable<Uint8Array>): void {
  const iterator = stream[Symbol.asyncIterator]();
  iterator.return?.().catch(() => {});
}

async function flushFiles({ mounts }: JobSpec): Promise<void> {
  const directories = mounts.filter((mount) => isServed(mount) && !mount.readOnly).map((mount) => textOf(mount.path));
  const failure = (await flushFileSystems(directories, FLUSH_TIMEOUT_MS)).find(isWriteError);
  if (failure) throw new PlumpError('PLUMP_DISK', `cannot write the job's files to disk: ${failure.text}`);
}
