// Stores a home's checkpoints in one directory. See "Checkpoints" in docs/internals/formats.md.
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { KeyedSerialQueue } from '../../common/base/serial-queue.ts';
import { writeError } from '../../common/base/write-error.ts';
import {
  type Checkpoint,
  type CheckpointEntry,
  type CheckpointKey,
  type CheckpointStore,
  type Intake,
  type IntakeRequest,
  reliesOnPrevious,
  storedBytes,
} from '../../jobs/home/core/checkpoints/checkpoint-store.ts';
import type { GuestRef, ImageTarget } from '../../common/model/job/guest.ts';
import type { SendImages } from '../../common/model/job/guest-ops.ts';
import type { Disk } from './disk.ts';
import { IncomingImages } from './incoming-images.ts';
import {
  decodeManifest,
  encodeManifest,
  type Manifest,
  manifestName,
  parseManifestName,
  type Segment,
  segmentsOf,
  type Snapshot,
  snapshotsOf,
} from './manifest.ts';
import { streamOf } from './segment.ts';

export interface CheckpointFilesDeps {
  readonly disk: Disk;
  readonly send: SendImages;
  /** The maximum for all checkpoints of one user, including those that are arriving. */
  quotaBytes(): number;
  /** Writes the job's own files to home's disks. They must survive any power cut that its checkpoint survives. */
  flushFiles(spec: Checkpoint['spec']): Promise<void>;
}

/** Checkpoints leave this share of the file system free, up to the maximum. */
const RESERVE = { share: 0.1, maxBytes: 2 ** 30 } as const;

type Stored = CheckpointEntry & { readonly manifest?: Manifest };

/** A checkpoint exists once its manifest is renamed into place. Every other file is written before or deleted after. */
export class CheckpointFiles implements CheckpointStore {
  readonly #deps: CheckpointFilesDeps;
  readonly #disk: Disk;
  readonly #stored = new Map<string, Stored>();
  readonly #incoming = new Set<IncomingImages>();
  readonly #changes = new KeyedSerialQueue();

  constructor(deps: CheckpointFilesDeps) {
    this.#deps = deps;
    this.#disk = deps.disk;
    const files = this.#disk.list();
    for (const name of files.keys()) {
      const owner = parseManifestName(name);
      if (owner !== undefined) this.#stored.set(owner.id, this.#load(owner, files));
    }
    for (const name of files.keys())
      if (!this.#isNeeded(name)) void this.#changes.run(idOf(name), () => this.#delete([name]));
  }

  get(id: string): CheckpointEntry | undefined {
    return this.#stored.get(id);
  }

  list(): CheckpointEntry[] {
    const time = ({ checkpoint }: CheckpointEntry) => checkpoint?.takenAt ?? 0;
    return [...this.#stored.values()].toSorted((a, b) => time(a) - time(b));
  }

  open(request: IntakeRequest): Intake {
    const { id, isIncremental } = request;
    const base = isIncremental ? (this.#stored.get(id)?.manifest?.pages ?? []) : [];
    const incoming = new IncomingImages(request, this.#disk, base, (bytes) => this.#admit(request, bytes));
    this.#incoming.add(incoming);
    return {
      get receivedBytes() {
        return incoming.bytes;
      },
      commit: (checkpoint) => this.#changes.run(id, () => this.#commit(incoming, checkpoint)),
      [Symbol.asyncDispose]: async () => {
        await incoming.close();
        await this.#changes.run(id, () => this.#delete(incoming.files));
        this.#incoming.delete(incoming);
      },
    };
  }

  /** Returns the new checkpoint that these images belong to, if any. */
  incomingFor({ home, id, generation }: GuestRef, sender: string, token: string): IncomingImages | undefined {
    const isSame = (ref: GuestRef) => ref.home === home && ref.id === id && ref.generation === generation;
    return [...this.#incoming].find(({ request: r }) => isSame(r.ref) && r.sender === sender && r.token === token);
  }

  settled(id: string): Promise<void> {
    return this.#changes.run(id, () => Promise.resolve());
  }

  async send({ id, token }: CheckpointKey, ref: GuestRef, to: ImageTarget): Promise<void> {
    const snapshot = this.#snapshots(id).find(({ checkpoint }) => checkpoint.token === token);
    if (snapshot === undefined) throw new PlumpError('PLUMP_REFUSED', `there is no checkpoint ${id}`);
    const segments = segmentsOf(snapshot);
    for (const segment of segments)
      await this.#deps.send(ref, to, segment === segments.at(-1) ? 'rest' : 'round', streamOf(this.#disk, segment));
  }

  amend: CheckpointStore['amend'] = ({ id, token }, facts) =>
    this.#changes.run(id, async () => {
      const snapshots = this.#snapshots(id);
      const isMeant = ({ checkpoint }: Snapshot) => checkpoint.token === token;
      const [newest, previous] = snapshots.map((each) =>
        isMeant(each) ? { ...each, checkpoint: { ...each.checkpoint, ...facts } } : each,
      );
      if (newest !== undefined && snapshots.some(isMeant)) await this.#replace({ ...newest, previous }, []);
    });

  drop({ id, token }: CheckpointKey): Promise<void> {
    return this.#changes.run(id, async () => {
      const snapshots = this.#snapshots(id);
      if (!snapshots.some(({ checkpoint }) => checkpoint.token === token)) return;
      const other = snapshots.find(({ checkpoint }) => checkpoint.token !== token);
      await (other === undefined ? this.#removeAll(id) : this.#replace(other, []));
    });
  }

  remove(id: string): Promise<void> {
    for (const incoming of this.#incoming) if (incoming.request.id === id) void incoming.close();
    return this.#changes.run(id, () => this.#removeAll(id));
  }

  async #removeAll(id: string): Promise<void> {
    const entry = this.#stored.get(id);
    if (entry === undefined) return;
    await this.#disk.remove(manifestName(id, entry.uid));
    this.#stored.delete(id);
    await this.#disk.syncNames();
    await this.#delete([...this.#disk.list().keys()].filter((name) => idOf(name) === id));
  }

  #snapshots(id: string): Snapshot[] {
    const manifest = this.#stored.get(id)?.manifest;
    return manifest === undefined ? [] : snapshotsOf(manifest);
  }

  #fileNames(id: string): string[] {
    return this.#snapshots(id)
      .flatMap(segmentsOf)
      .map(({ name }) => name);
  }

  async #commit(incoming: IncomingImages, checkpoint: Checkpoint): Promise<void> {
    const manifest = { checkpoint, ...incoming.segments(), previous: this.#snapshots(checkpoint.id)[0] };
    const fresh = segmentsOf(manifest).flatMap(({ name }) => (incoming.files.includes(name) ? [name] : []));
    await this.#deps.flushFiles(checkpoint.spec);
    await this.#replace(manifest, fresh);
    this.#incoming.delete(incoming);
  }

  /** Also deletes the files that only the old manifest needs. @param fresh the segments that are not durable yet */
  async #replace(manifest: Manifest, fresh: readonly string[]): Promise<void> {
    const disk = this.#disk;
    const { id, spec } = manifest.checkpoint;
    const name = manifestName(id, spec.user.uid);
    const before = this.#fileNames(id);
    try {
      await disk.remove(`${name}.new`);
      await disk.append(`${name}.new`, encodeManifest(manifest));
      for (const file of [...fresh, `${name}.new`]) await disk.sync(file);
      await disk.syncNames();
      await disk.rename(`${name}.new`, name);
      this.#stored.set(id, entryOf(manifest));
      await disk.syncNames();
    } catch (cause) {
      await this.#delete([`${name}.new`]);
      throw writeError('a checkpoint', disk.directory, cause);
    }
    await this.#delete(before);
  }

  /** Deletes those of the files that no checkpoint needs. The next agent deletes what this one cannot. */
  async #delete(names: readonly string[]): Promise<void> {
    for (const name of names) if (!this.#isNeeded(name)) await this.#disk.remove(name).catch(() => {});
  }

  /** The files of a checkpoint that cannot be read stay, because another version of PlumpOS may read them. */
  #isNeeded(name: string): boolean {
    const entry = this.#stored.get(idOf(name));
    if (entry?.manifest === undefined) return entry !== undefined || !/^[0-9a-f]{8}-/.test(name);
    return name === manifestName(entry.id, entry.uid) || this.#fileNames(entry.id).includes(name);
  }

  #load({ id, uid }: Pick<Stored, 'id' | 'uid'>, files: ReadonlyMap<string, number>): Stored {
    try {
      const manifest = decodeManifest(this.#disk.readText(manifestName(id, uid)));
      const isMissing = ({ name, bytes }: Segment) => files.get(name) !== bytes;
      // While one of the two is whole, the damage of the other shows when it is sent.
      const isOneWhole = snapshotsOf(manifest).some((snapshot) => !segmentsOf(snapshot).some(isMissing));
      const missing = isOneWhole ? undefined : segmentsOf(manifest).find(isMissing);
      if (missing !== undefined) throw new PlumpError('PLUMP_INPUT', `its file ${missing.name} is missing or damaged`);
      return entryOf(manifest);
    } catch (error) {
      const sizes = [...files].flatMap(([name, bytes]) => (idOf(name) === id ? [bytes] : []));
      return { id, uid, bytes: sum(sizes), files: sizes.length, problem: messageOf(error) };
    }
  }

  /** Previous checkpoints give way to a new one, beginning with that of its own job. */
  async #admit({ id, uid }: IntakeRequest, bytes: number): Promise<void> {
    for (;;) {
      const overQuota = this.#quotaShortage(uid, bytes);
      const shortage = overQuota ?? (await this.#spaceShortage(bytes));
      if (shortage === undefined) return;
      const spare = this.list().filter((entry) => (overQuota === undefined || entry.uid === uid) && isSpare(entry));
      const previous = (spare.find((entry) => entry.id === id) ?? spare[0])?.previous;
      if (previous === undefined) throw new PlumpError('PLUMP_DISK', shortage);
      await this.drop(previous.checkpoint);
    }
  }

  #quotaShortage(uid: number, bytes: number): string | undefined {
    const stored = [...this.#stored.values()].filter((entry) => entry.uid === uid).map(storedBytes);
    const incoming = [...this.#incoming].filter(({ request }) => request.uid === uid).map((each) => each.bytes);
    const quota = this.#deps.quotaBytes();
    if (sum([...stored, ...incoming]) + bytes <= quota) return undefined;
    return `the checkpoints of user ${uid} would exceed their quota of ${quota / 2 ** 20} MB (plumpos ctl set checkpoints)`;
  }

  async #spaceShortage(bytes: number): Promise<string | undefined> {
    const { freeBytes, totalBytes } = await this.#disk.space();
    if (freeBytes - bytes >= Math.min(RESERVE.maxBytes, RESERVE.share * totalBytes)) return undefined;
    return `not enough space for a checkpoint in ${this.#disk.directory}`;
  }
}

function isSpare(entry: CheckpointEntry): boolean {
  return entry.previous !== undefined && !reliesOnPrevious(entry);
}

function entryOf(manifest: Manifest): Stored {
  const { checkpoint, previous } = manifest;
  const { id, spec } = checkpoint;
  const own = segmentsOf(manifest);
  const bytesOf = (segments: readonly Segment[]) => sum(segments.map(({ bytes }) => bytes));
  const entry = { id, uid: spec.user.uid, bytes: bytesOf(own), files: own.length, checkpoint, manifest };
  if (previous === undefined) return entry;
  const others = segmentsOf(previous).filter(({ name }) => !own.some((segment) => segment.name === name));
  return { ...entry, previous: { checkpoint: previous.checkpoint, bytes: bytesOf(others) } };
}

/** Every file's name begins with the id of its checkpoint. */
function idOf(name: string): string {
  return name.slice(0, 8);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
