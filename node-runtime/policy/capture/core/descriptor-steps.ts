// Plans the steps that give the copies their descriptors. The first copy makes every open file description at a number
// above all used ones, its *slot*. The other copies inherit the slots, and each finally duplicates those that it needs.
import type { Mapping } from '../../../common/model/job/mapping.ts';
import { SHARED_MEMORY } from './copied-files.ts';
import type { DescriptorPlan, Origin } from './descriptors.ts';
import { FileSteps } from './file-steps.ts';
import { kernelObjectSteps, watchSteps } from './kernel-objects.ts';
import {
  accessMode,
  type Descriptor,
  objectOf,
  OPEN,
  type ProcessFacts,
  type ProcessTree,
  writesThrough,
} from './process.ts';
import { callsOf, littleEndian, type Step, step } from './step.ts';

const F_SETFL = 4;
const SEEK_SET = 0;
const [AF_UNIX, SOCK_STREAM] = [1, 1];
const FIFO_MODE = 0o10600;
/** Each copy gets its original's umask later. */
const PRIVATE_UMASK = 0o077;
const LAST_FD = 2 ** 32 - 1;
/** While nothing else is open, the kernel gives a new descriptor the number 0, and the ends of a pipe 0 and 1. */
const NEW = 0;
/** The first slot is at least this high, so that it is above the job's own descriptors. */
const MIN_SLOT = 3;

export class DescriptorSteps {
  readonly #tree: ProcessTree;
  readonly #origins: DescriptorPlan['origins'];
  readonly #peers: DescriptorPlan['peers'];
  /** What the shim has made of each of the job's descriptors. */
  readonly #forwarded: ReadonlyMap<number, string>;
  readonly #firstSlot: number;
  /** The first descriptor of each slot, by {@link #keyOf}. */
  readonly #slots = new Map<string, { readonly slot: number; readonly descriptor: Descriptor }>();
  readonly files: FileSteps;

  constructor(tree: ProcessTree, { origins, forwarded, peers, files, directories }: DescriptorPlan) {
    this.#tree = tree;
    this.#forwarded = new Map(forwarded.map(({ descriptor, as }) => [descriptor.fd, as]));
    this.#peers = peers;
    this.#origins = origins;
    this.#firstSlot = [...origins.keys()].reduce((slot, { fd }) => Math.max(slot, fd + 1), MIN_SLOT);
    for (const descriptor of origins.keys()) {
      const key = this.#keyOf(descriptor);
      if (!this.#slots.has(key)) this.#slots.set(key, { slot: this.#firstSlot + this.#slots.size, descriptor });
    }
    this.files = new FileSteps(tree, files, directories, this.#firstSlot + this.#slots.size);
  }

  /** Fills the slots and closes all lower descriptors. */
  fill(): Step[] {
    const all = [...this.#slots.values()].map(({ descriptor }) => descriptor);
    const withOrigin = (wanted: (origin: Origin | undefined) => boolean) =>
      all.filter((descriptor) => wanted(this.#origins.get(descriptor)));
    const pipes = Map.groupBy(
      withOrigin((origin) => origin === 'pipe'),
      objectOf,
    );
    const isFirstEnd = (end: Descriptor) => end.description < (this.#peers.get(end)?.description ?? Infinity);
    return [
      ...withOrigin((origin) => typeof origin === 'object').flatMap((descriptor) => this.#adopt(descriptor)),
      callsOf(this.#tree[0].pid, 'closing descriptors')('close_range', 0, this.#firstSlot - 1),
      callsOf(this.#tree[0].pid, 'creating files')('umask', PRIVATE_UMASK),
      ...[...pipes.values()].flatMap((ends) => (ends.some(isTwoWay) ? this.#makeFifo(ends) : this.#makePipe(ends))),
      ...withOrigin((origin) => origin === 'pair').flatMap((end) => (isFirstEnd(end) ? this.#makePair(end) : [])),
      ...withOrigin((origin) => origin === 'path' || origin === 'kernel').flatMap((one) => this.#make(one, one.target)),
      ...this.files.create((descriptors, through) =>
        descriptors.flatMap((one) => (this.#isFirst(one) ? this.#make(one, through) : [])),
      ),
    ];
  }

  /** Gives one copy its descriptors and closes its slots. */
  place({ pid, descriptors }: ProcessFacts): Step[] {
    const call = callsOf(pid, 'restoring its descriptors');
    return [
      ...descriptors.map((one) => call('dup3', this.#slotOf(one), one.fd, one.flags & OPEN.closeOnExec)),
      call('close_range', this.#firstSlot, LAST_FD),
      ...descriptors.filter((one) => this.#origins.get(one) === 'kernel' && this.#isFirst(one)).flatMap(watchSteps),
    ];
  }

  /** The slot from which this mapping is made, or undefined if its file is opened for it. */
  slotFor(mapping: Mapping): number | undefined {
    const holder = [...this.#origins.keys()].find(
      ({ mapping: locked }) =>
        locked !== undefined && locked.file === mapping.file && writesThrough(locked) === writesThrough(mapping),
    );
    return holder === undefined ? this.files.slotFor(mapping) : this.#slotOf(holder);
  }

  #isFirst(descriptor: Descriptor): boolean {
    return this.#slots.get(this.#keyOf(descriptor))?.descriptor === descriptor;
  }

  #keyOf(descriptor: Descriptor): string {
    const origin = this.#origins.get(descriptor);
    return typeof origin === 'object' ? `forwarded ${origin.forwarded}` : `${descriptor.description}`;
  }

  #slotOf(descriptor: Descriptor): number {
    return this.#slots.get(this.#keyOf(descriptor))?.slot ?? -1;
  }

  #callsFor({ target }: Descriptor) {
    return callsOf(this.#tree[0].pid, `reopening ${target}`);
  }

  /** The job was started before the freeze, so a file's offset may have advanced since. */
  #adopt(descriptor: Descriptor): Step[] {
    const call = this.#callsFor(descriptor);
    const { forwarded } = this.#origins.get(descriptor) as { readonly forwarded: number };
    const steps = [call('dup2', forwarded, this.#slotOf(descriptor))];
    const as = this.#forwarded.get(forwarded);
    if (as === 'connection') steps.push(socketStep('socket', descriptor, forwarded));
    if (as === 'file') steps.push(call('lseek', forwarded, descriptor.offset, SEEK_SET));
    else if ((descriptor.flags & OPEN.nonBlocking) !== 0)
      steps.push(call('fcntl', forwarded, F_SETFL, OPEN.nonBlocking));
    return steps;
  }

  #makePipe(ends: readonly Descriptor[]): Step[] {
    const [first] = ends as [Descriptor];
    const call = this.#callsFor(first);
    const reader = ends.find((end) => accessMode(end) === OPEN.read);
    return [
      call('pipe2', littleEndian(4, 0, 0)),
      ...(reader ? [step(`copying ${reader.target}`, 'pipe', reader.pid, reader.fd, NEW + 1)] : []),
      ...ends.flatMap((end, index) => {
        const mode = accessMode(end);
        // An end that was opened again through /proc has flags of its own.
        const isReopened = ends.findIndex((other) => accessMode(other) === mode) < index;
        const fd = isReopened ? NEW + 2 : NEW + mode;
        return [
          ...(isReopened ? [call('open', `/proc/self/fd/${NEW}`, mode)] : []),
          call('fcntl', fd, F_SETFL, end.flags & (OPEN.nonBlocking | OPEN.direct)),
          call('dup2', fd, this.#slotOf(end)),
          ...(isReopened ? [call('close', fd)] : []),
        ];
      }),
      call('close_range', NEW, NEW + 1),
    ];
  }

  /** CRIU restores a two-way descriptor of an unnamed pipe as read-only, so this one is a deleted FIFO. */
  #makeFifo(ends: readonly Descriptor[]): Step[] {
    const twoWay = ends.find(isTwoWay) as Descriptor;
    const [call, { pid, start }] = [this.#callsFor(twoWay), this.#tree[0]];
    const name = `${SHARED_MEMORY}/.plumpos-${pid}-${start}-fifo`;
    return [
      call('mknod', name, FIFO_MODE),
      call('open', name, OPEN.readWrite),
      step(`copying ${twoWay.target}`, 'pipe', twoWay.pid, twoWay.fd, NEW),
      ...ends.flatMap((end) => [
        call('open', name, accessMode(end) | (end.flags & OPEN.nonBlocking)),
        call('dup2', NEW + 1, this.#slotOf(end)),
        call('close', NEW + 1),
      ]),
      call('unlink', name),
      call('close', NEW),
    ];
  }

  /** What an end has not read yet is written to the other one, before either is shut down. */
  #makePair(first: Descriptor): Step[] {
    const call = this.#callsFor(first);
    const ends = [first, this.#peers.get(first)].filter((end) => end !== undefined);
    return [
      call('socketpair', AF_UNIX, SOCK_STREAM, 0, littleEndian(4, 0, 0)),
      ...ends.map((end, index) => socketStep('queue', end, NEW + 1 - index)),
      ...ends.flatMap((end, index) => [
        socketStep('socket', end, NEW + index),
        call('fcntl', NEW + index, F_SETFL, end.flags & OPEN.nonBlocking),
        call('dup2', NEW + index, this.#slotOf(end)),
      ]),
      call('close_range', NEW, NEW + 1),
    ];
  }

  #make(descriptor: Descriptor, through: string): Step[] {
    const call = this.#callsFor(descriptor);
    return [...this.#open(descriptor, through), call('dup2', NEW, this.#slotOf(descriptor)), call('close', NEW)];
  }

  #open(descriptor: Descriptor, through: string): Step[] {
    const { flags, offset } = descriptor;
    const [call, origin] = [this.#callsFor(descriptor), this.#origins.get(descriptor)];
    if (origin === 'kernel') return kernelObjectSteps(this.#tree[0].pid, descriptor, NEW);
    return [
      call('open', through, origin === 'copy' ? flags & ~(OPEN.temporary | OPEN.noFollow) : flags),
      ...(offset === 0n ? [] : [call('lseek', NEW, offset, SEEK_SET)]),
    ];
  }
}

function isTwoWay(end: Descriptor): boolean {
  return accessMode(end) === OPEN.readWrite;
}

function socketStep(command: 'queue' | 'socket', { pid, fd }: Descriptor, to: number): Step {
  return step(`copying the socket of descriptor ${fd}`, command, pid, fd, to);
}
