// Plans the steps that give the copies their descriptors. The first copy makes every open file description at a number
// above all used ones, its *slot*. The other copies inherit the slots, and each finally duplicates those that it needs.
import { fieldOf, maskOf } from './confinement.ts';
import { type DescriptorPlan, epollEntries, type Origin } from './descriptors.ts';
import { accessMode, type Descriptor, OPEN, type ProcessFacts, type ProcessTree } from './process.ts';
import { callsOf, littleEndian, type Step, step } from './step.ts';

const F_SETFL = 4;
const SEEK_SET = 0;
const EPOLL_CTL_ADD = 1;
const LAST_FD = 2 ** 32 - 1;
/** While nothing else is open, the kernel gives a new descriptor the number 0, and the ends of a pipe 0 and 1. */
const NEW = 0;
/** The first slot is at least this high, so that it is above the job's own descriptors. */
const MIN_SLOT = 3;

export class DescriptorSteps {
  readonly #tree: ProcessTree;
  readonly #origins: DescriptorPlan['origins'];
  /** The job's descriptors that the shim has opened as regular files. */
  readonly #files: ReadonlySet<number>;
  readonly #firstSlot: number;
  /** The first descriptor of each slot, by {@link #keyOf}. */
  readonly #slots = new Map<string, { readonly slot: number; readonly descriptor: Descriptor }>();

  constructor(tree: ProcessTree, { origins, forwarded }: DescriptorPlan) {
    this.#tree = tree;
    this.#files = new Set(forwarded.flatMap(({ descriptor, as }) => (as === 'file' ? descriptor.fd : [])));
    this.#origins = origins;
    this.#firstSlot = [...origins.keys()].reduce((slot, { fd }) => Math.max(slot, fd + 1), MIN_SLOT);
    for (const descriptor of origins.keys()) {
      const key = this.#keyOf(descriptor);
      if (!this.#slots.has(key)) this.#slots.set(key, { slot: this.#firstSlot + this.#slots.size, descriptor });
    }
  }

  /** Fills the slots and closes all lower descriptors. */
  fill(): Step[] {
    const all = [...this.#slots.values()].map(({ descriptor }) => descriptor);
    const withOrigin = (wanted: (origin: Origin | undefined) => boolean) =>
      all.filter((descriptor) => wanted(this.#origins.get(descriptor)));
    const pipes = Map.groupBy(
      withOrigin((origin) => origin === 'pipe'),
      ({ target }) => target,
    );
    return [
      ...withOrigin((origin) => typeof origin === 'object').flatMap((descriptor) => this.#adopt(descriptor)),
      callsOf(this.#tree[0].pid, 'closing descriptors')('close_range', 0, this.#firstSlot - 1),
      ...[...pipes.values()].flatMap((ends) => this.#makePipe(ends)),
      ...withOrigin((origin) => typeof origin === 'string' && origin !== 'pipe').flatMap((one) => this.#make(one)),
    ];
  }

  /** Gives one copy its descriptors and closes its slots. */
  place({ pid, descriptors }: ProcessFacts): Step[] {
    const call = callsOf(pid, 'restoring its descriptors');
    const epolls = descriptors.filter(
      (one) => this.#origins.get(one) === 'epoll' && this.#slots.get(this.#keyOf(one))?.descriptor === one,
    );
    return [
      ...descriptors.map((one) => call('dup3', this.#slotOf(one), one.fd, one.flags & OPEN.closeOnExec)),
      call('close_range', this.#firstSlot, LAST_FD),
      ...epolls.flatMap((epoll) =>
        epollEntries(epoll).map(({ watched, events, data }) =>
          call('epoll_ctl', epoll.fd, EPOLL_CTL_ADD, watched, littleEndian(4, events) + littleEndian(8, data)),
        ),
      ),
    ];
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
    if (this.#files.has(forwarded)) steps.push(call('lseek', forwarded, descriptor.offset, SEEK_SET));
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

  #make(descriptor: Descriptor): Step[] {
    const call = this.#callsFor(descriptor);
    return [...this.#open(descriptor), call('dup2', NEW, this.#slotOf(descriptor)), call('close', NEW)];
  }

  #open(descriptor: Descriptor): Step[] {
    const { target, flags, offset, info } = descriptor;
    const call = this.#callsFor(descriptor);
    const origin = this.#origins.get(descriptor);
    if (origin === 'epoll') return [call('epoll_create1', 0)];
    if (origin === 'path')
      return [call('open', target, flags), ...(offset === 0n ? [] : [call('lseek', NEW, offset, SEEK_SET)])];
    const count = maskOf(info, 'eventfd-count');
    return [
      call('eventfd2', 0, (flags & OPEN.nonBlocking) | Number(fieldOf(info, 'eventfd-semaphore'))),
      ...(count === 0n ? [] : [call('write', NEW, littleEndian(8, count), 8)]),
    ];
  }
}
