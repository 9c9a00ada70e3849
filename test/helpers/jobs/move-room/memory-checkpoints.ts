// Home's stored checkpoints in a MoveRoom. They survive a reboot, and a checkpoint that is arriving dies with its agent.
import { sleep } from '#runtime/common/base/clock.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type {
  Checkpoint,
  CheckpointEntry,
  CheckpointKey,
  CheckpointStore,
} from '#runtime/jobs/home/core/checkpoints/checkpoint-store.ts';
import type { MemoryImage } from './memory-guest.ts';
import type { MoveRoom } from './move-room.ts';
import { killable, transfer } from './wire.ts';

const WRITE_MS = 100;

export class MemoryCheckpoints {
  readonly stored = new Map<string, CheckpointEntry>();
  /** If true, no member can restore the checkpoints that are committed from now on. */
  spoils = false;
  /** The images of all committed checkpoints, by their token. */
  readonly images = new Map<string, MemoryImage>();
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
    const changes = killable<
      Pick<CheckpointStore, 'send' | 'remove' | 'amend' | 'drop'> & { commit(each: Checkpoint): Promise<void> }
    >(
      {
        commit: (checkpoint) => this.#commit(checkpoint, incoming.get(checkpoint.token), alive),
        remove: async (id) => void this.stored.delete(id),
        amend: async ({ id, token }, facts) => {
          const [newest, previous] = this.of(id);
          if (newest?.token === token) this.#set(id, { ...newest, ...facts }, previous);
          if (previous?.token === token) this.#set(id, newest, { ...previous, ...facts });
        },
        drop: async (key) => this.#drop(key, alive),
        send: async ({ id, token }, ref, to) => {
          if (!this.of(id).some((each) => each.token === token)) throw new PlumpError('PLUMP_REFUSED', 'it is gone');
          const [host, image] = [members.get(to.overlay)?.host, this.images.get(token)];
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
      amend: changes.amend,
      drop: changes.drop,
    };
  }

  /** The checkpoints that are stored under this id, newest first. */
  of(id: string): Checkpoint[] {
    const entry = this.stored.get(id);
    return [entry?.checkpoint, entry?.previous?.checkpoint].filter((each) => each !== undefined);
  }

  #drop({ id, token }: CheckpointKey, alive: () => boolean): void {
    this.#room.point('a checkpoint is dropped');
    if (this.#room.diskFull) throw new PlumpError('PLUMP_DISK', 'no space left');
    if (alive()) this.#set(id, ...this.of(id).filter((each) => each.token !== token));
  }

  #set(id: string, checkpoint?: Checkpoint, older?: Checkpoint): void {
    if (checkpoint === undefined) return void this.stored.delete(id);
    const previous = older && { previous: { checkpoint: older, bytes: 1 } };
    this.stored.set(id, { id, uid: checkpoint.spec.user.uid, bytes: 1, files: 1, checkpoint, ...previous });
  }

  async #commit(checkpoint: Checkpoint, image: MemoryImage | undefined, alive: () => boolean): Promise<void> {
    this.#room.point('the commit of the checkpoint begins');
    await sleep(this.#room.clock, WRITE_MS);
    if (image === undefined) throw new Error('an incomplete checkpoint was committed');
    if (this.#room.diskFull) throw new PlumpError('PLUMP_DISK', 'no space left');
    const { id, token } = checkpoint;
    this.images.set(token, { ...image, isUnusable: this.spoils });
    if (alive()) this.#set(id, checkpoint, this.of(id)[0]);
    this.#room.point('the commit of the checkpoint has finished');
  }
}

function noop(): void {}
