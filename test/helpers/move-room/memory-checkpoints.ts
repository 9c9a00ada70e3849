// Home's stored checkpoints in a MoveRoom. They survive a reboot, and a checkpoint that is arriving dies with its agent.
import { sleep } from '#runtime/base/clock.ts';
import { PlumpError } from '#runtime/base/errors.ts';
import type { Checkpoint, CheckpointEntry, CheckpointStore } from '#runtime/home/core/checkpoints/checkpoint-store.ts';
import type { MemoryImage } from './memory-guest.ts';
import type { MoveRoom } from './move-room.ts';
import { killable, transfer } from './wire.ts';

const WRITE_MS = 100;

export class MemoryCheckpoints {
  readonly stored = new Map<string, CheckpointEntry & { readonly image: MemoryImage }>();
  /** The images of the checkpoints that the current agent expects, by their token. */
  #incoming = new Map<string, MemoryImage | undefined>();
  readonly #room: MoveRoom;

  constructor(room: MoveRoom) {
    this.#room = room;
  }

  /** Takes a stream from a host. Only the last one has the image. */
  receive(token: string, image: MemoryImage | undefined): void {
    if (!this.#incoming.has(token)) throw new PlumpError('PLUMP_REFUSED', 'no checkpoint is expected');
    this.#incoming.set(token, image);
  }

  /** Returns the store of a new agent. */
  storeOf(alive: () => boolean): CheckpointStore {
    const incoming = (this.#incoming = new Map<string, MemoryImage | undefined>());
    const { clock, members } = this.#room;
    const changes = killable<Pick<CheckpointStore, 'send' | 'remove'> & { commit(each: Checkpoint): Promise<void> }>(
      {
        commit: (checkpoint) => this.#commit(checkpoint, incoming.get(checkpoint.token), alive),
        remove: async (id) => void this.stored.delete(id),
        send: async (id, ref, to) => {
          const [host, image] = [members.get(to.overlay)?.host, this.stored.get(id)?.image];
          if (host === undefined || image === undefined) throw new Error('nothing to send');
          this.#room.point('the checkpoint is sent');
          const link = { clock, reaches: () => this.#room.reaches('home', host.name) };
          await transfer(link, host, () => host.receiveCheckpoint(ref, to, image));
        },
      },
      alive,
    );
    let committed: Promise<unknown> = Promise.resolve();
    return {
      get: (id) => this.stored.get(id),
      list: () => [...this.stored.values()],
      open: ({ token }) => {
        incoming.set(token, undefined);
        const commit = (checkpoint: Checkpoint) => (committed = changes.commit(checkpoint));
        return { receivedBytes: 1, commit, [Symbol.asyncDispose]: async () => void incoming.delete(token) };
      },
      settled: () => committed.then(noop, noop),
      send: changes.send,
      remove: changes.remove,
      setDelivered: async () => {},
    };
  }

  async #commit(checkpoint: Checkpoint, image: MemoryImage | undefined, alive: () => boolean): Promise<void> {
    this.#room.point('the commit of the checkpoint begins');
    await sleep(this.#room.clock, WRITE_MS);
    if (image === undefined) throw new Error('an incomplete checkpoint was committed');
    if (this.#room.diskFull) throw new PlumpError('PLUMP_DISK', 'no space left');
    const { id, spec } = checkpoint;
    if (alive()) this.stored.set(id, { id, uid: spec.user.uid, bytes: 1, files: 1, checkpoint, image });
    this.#room.point('the commit of the checkpoint has finished');
  }
}

function noop(): void {}
